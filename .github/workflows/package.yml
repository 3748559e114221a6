name: package
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  package:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    container: debian:12
    env:
      NuGetAudit: "true"
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git rpm
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$PWD"
      - run: ./buoy package
      - name: The tag is the program's version
        run: test "$(out/buoy --version)" = "buoy ${GITHUB_REF_NAME#v}"
      - uses: actions/upload-artifact@v4
        with:
          name: packages
          path: |
            out/*.deb
            out/*.rpm
            out/*.tar.gz
            out/SHA256SUMS
