"""Stands in for the official Python image, so that nothing is pulled.

It has this machine's Python, the programs that the examples call, and wheels in place of PyPI.
"""

from __future__ import annotations

import re
import shutil
import sys
import sysconfig
from pathlib import Path

from tests.system.hosts.network import run

from .daemon import Docker

NAME = "python-of-this-machine"
PROGRAMS = ("sh", "chown", "mkdir", "useradd")
LIBRARIES_FOR_WHEELS = (
    "libdl.so.2",
    "libgcc_s.so.1",
    "libpthread.so.0",
    "libresolv.so.2",
    "librt.so.1",
)
ENVIRONMENT = "ENV PATH=/venv/bin:/bin LANG=C.UTF-8 PIP_NO_INDEX=1 PIP_FIND_LINKS=/wheels"


def import_base_image(docker: Docker, wheels: Path) -> None:
    root = docker.folder / "base"
    _add_system(root)
    _add_python(root)
    shutil.copytree(wheels, root / "wheels")
    archive = shutil.make_archive(str(root), "tar", root)
    docker("import", "--change", ENVIRONMENT, archive, NAME)


def _add_system(root: Path) -> None:
    for folder in ("bin", "etc", "home", "tmp"):
        (root / folder).mkdir(parents=True)
    (root / "tmp").chmod(0o1777)
    (root / "etc/passwd").write_text("root:x:0:0::/root:/bin/sh\n")
    (root / "etc/group").write_text("root:x:0:\n")
    _copy(root, Path("/usr/share/zoneinfo/UTC"))

    programs = [shutil.which(name) for name in PROGRAMS]
    for program in programs:
        shutil.copy(program, root / "bin")
    libraries = _libraries_of(*programs)
    (libc,) = [path for path in libraries if path.name == "libc.so.6"]
    _copy(root, *libraries)
    _copy(root, *(libc.with_name(name) for name in LIBRARIES_FOR_WHEELS))


def _add_python(root: Path) -> None:
    standard_library = Path(sysconfig.get_path("stdlib"))
    left_out = shutil.ignore_patterns("site-packages", "test", "config-*", "*.opt-?.pyc")
    shutil.copytree(standard_library, root / standard_library.relative_to("/"), ignore=left_out)
    interpreter = Path(sys.executable).resolve()
    extensions = standard_library.glob("lib-dynload/*.so")
    _copy(root, interpreter, *_libraries_of(interpreter, *extensions))
    run(str(interpreter), "-m", "venv", str(root / "venv"))


def _libraries_of(*programs: str | Path) -> set[Path]:
    listing = run("ldd", *map(str, programs))
    return {Path(path) for path in re.findall(r"(/\S+) \(0x", listing)}


def _copy(root: Path, *files: Path) -> None:
    """Give each file the path in the image that it has on this machine."""
    for file in files:
        target = root / file.relative_to("/")
        target.parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(file, target)
