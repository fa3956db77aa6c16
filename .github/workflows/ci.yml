name: CI
on: [push, pull_request]
permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The tests create network namespaces and mount file systems. The upgrade tests build earlier
    # releases from the history. The format check and the linters are those of Debian 12.
    # A container's own files are on overlayfs, which nodes do not support, so /tmp is a volume.
    container:
      image: debian:12
      options: --privileged --init
      volumes: [/tmp]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: .ci/run

  release:
    if: startsWith(github.ref, 'refs/tags/v')
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    container:
      image: debian:13
      options: --privileged --init
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - run: scripts/release --tag "$GITHUB_REF_NAME"
      - uses: actions/upload-artifact@v4
        with:
          name: payledger-${{ github.ref_name }}
          path: build/dist
          if-no-files-found: error
