name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: read
jobs:
  test:
    uses: ./.github/workflows/test.yml
  release:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container: debian:12
    permissions:
      contents: write
      packages: write
    env:
      NuGetAudit: "true"
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates curl git gh jq rpm skopeo gcc libc6-dev gcc-aarch64-linux-gnu
      - uses: actions/checkout@v5
      # For an old C library, once Debian 11 has left the mirror.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: git config --global --add safe.directory "$PWD"
      - run: test "$(./buoy --version)" = "buoy ${GITHUB_REF_NAME#v}"
      - run: packaging/release.sh out/release
      - run: gh release create "$GITHUB_REF_NAME" --notes-file out/release/NOTES.md out/release/buoy* out/release/SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
      # The repository's variable IMAGE names the image, as in REGISTRY/OWNER/buoy. Its tag VERSION has both processors.
      - if: vars.IMAGE
        run: |
          echo "$TOKEN" | skopeo login --username "$GITHUB_ACTOR" --password-stdin "${IMAGE%%/*}"
          for arch in amd64 arm64; do
            skopeo copy "oci-archive:$(echo out/release/*_$arch.oci.tar.gz)" "docker://$IMAGE:${GITHUB_REF_NAME#v}-$arch"
          done
          packaging/image-index.sh out/image out/release/*.oci.tar.gz
          skopeo copy --all oci:out/image "docker://$IMAGE:${GITHUB_REF_NAME#v}"
        env:
          IMAGE: ${{ vars.IMAGE }}
          TOKEN: ${{ github.token }}
