#!/usr/bin/env bash
# Runs Python for Windows under Wine, with these arguments:
#     tests/wine.sh -m nox --envdir .nox/windows/sessions --session one_node
# It needs Debian's wine, wine64 and binutils-mingw-w64-x86-64, and micromamba. The first run puts
# Windows and Python below .nox/windows. No process of Wine is left when the command ends.
set -euo pipefail

dir=$(cd "$(dirname "$0")/.." && pwd)/.nox/windows
export WINEPREFIX=$dir/prefix WINEDEBUG=-all
export WINEDLLOVERRIDES="mscoree,mshtml,winedbg.exe=" # no downloads, and no debugger that waits

# Python refuses a file of Linux as its input or output, but takes a pipe.
# The pipe is not waited for: a process that was left behind would keep it open.
python() { true | wine "$dir/python/python.exe" "$@" > >(cat) 2>&1; }

mkdir -p "$WINEPREFIX"
wineserver --persistent # it fails if another run of this script is not over
trap 'wineserver --kill; wineserver --wait' EXIT
# This starts Wine's services. They keep their output open, so a pipe would never end.
wine winecfg -v win10 </dev/null >"$dir/services.log" 2>&1

# Wheels that are written in Rust get random bytes from a library that Wine 8 lacks.
library=$WINEPREFIX/drive_c/windows/system32/bcryptprimitives.dll
if [ ! -e "$library" ]; then
    printf 'EXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$dir/random.def"
    x86_64-w64-mingw32-ld --shared --entry 0 -o "$library" "$dir/random.def"
fi

if [ ! -e "$dir/python/Scripts/nox.exe" ]; then
    # The version of the workflow's job.
    micromamba create --quiet --yes --prefix "$dir/python" --platform win-64 \
        --channel conda-forge python=3.14 pip
    cat >"$dir/python/Lib/sitecustomize.py" <<'END'
# Wine 8 ends a program that calls these. The standard library works without them.
import _winapi, sys
sys.modules["_wmi"] = None
del _winapi.CopyFile2
END
    python -m pip install --quiet --no-warn-script-location nox
fi

python "$@"
