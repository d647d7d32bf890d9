name: Packages

# ci.yml calls it for a tag that has passed all checks. To start it by hand, choose a tag.
on:
  workflow_call:
  workflow_dispatch:

permissions:
  contents: write

jobs:
  packages:
    if: github.ref_type == 'tag'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - name: Build the .deb, the tar, the image, the chart and SHA256SUMS
        run: sudo env "PATH=$PATH" scripts/package --kubernetes
      - name: Check that the tar runs on glibc 2.28
        run: sudo env "PATH=$PATH" scripts/package.d/portable target/package/regionfs-*.tar.gz
      - name: Draft a release, if the tag is the version of pom.xml
        working-directory: target/package
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          ls "regionfs_${GITHUB_REF_NAME#v}_amd64.deb"
          sha256sum --check SHA256SUMS
          gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes 'See CHANGELOG.md.' regionfs* SHA256SUMS
