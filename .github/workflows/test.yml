name: test
on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
permissions:
  contents: read
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The tests make namespaces and load BPF programs, and ./buoy test installs Debian's packages.
    container:
      image: debian:12
      options: --privileged --init
    env:
      NuGetAudit: "true"
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git mkdocs
      - uses: actions/checkout@v5
      - run: git config --global --add safe.directory "$PWD"
      - run: mkdocs build --strict
      - run: .ci/run
