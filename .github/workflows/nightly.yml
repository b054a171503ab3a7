name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  parts:
    runs-on: ubuntu-latest
    timeout-minutes: 5
    outputs:
      names: ${{ steps.list.outputs.names }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "names=$(.ci/more | cut -d ' ' -f 1 | jq -Rcn '[inputs]')" >>"$GITHUB_OUTPUT"

  django-prerelease:
    runs-on: ubuntu-latest
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests run earlier releases
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version: "3.x" # a new Django may need the newest one
      - run: python -m pip install nox
      - run: python -m nox --session prerelease

  more:
    needs: parts
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.parts.outputs.names) }}
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container:
      image: debian:12
      # Tests leave orphans to be reaped. tests/settings.py wants more than 1 GiB free in /dev/shm.
      # Those of a full or read-only disk mount a small one, which Docker forbids by default.
      # The part hosts also makes network namespaces. The part containers runs a Docker daemon, which
      # needs the cgroups, and a folder that is not on an overlay.
      options: >-
        --init --shm-size=4g --cap-add SYS_ADMIN --cap-add NET_ADMIN --security-opt apparmor=unconfined
        ${{ matrix.part == 'containers' && '--privileged --cgroupns=host --volume /var/tmp' || '' }}
    steps:
      - run: apt-get update -qq && apt-get install -y -qq bzip2 ca-certificates curl git procps
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the tests run earlier releases
          persist-credentials: false
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/more "$PART"
        env:
          PART: ${{ matrix.part }}
