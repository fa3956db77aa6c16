name: Release tests
on:
  schedule:
    # Twice a week, because GitHub drops a cache that was not used for seven days.
    - cron: "17 2 * * 3,6"
  workflow_dispatch:
permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v4
      - id: list
        run: echo "parts=$(bash scripts/test --release --list | jq -Rnc '[inputs]')" >>"$GITHUB_OUTPUT"

  part:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    # As in ci.yml. The new Debian systems are created in /var/tmp.
    container:
      image: debian:12
      options: --privileged --init
      volumes: [/tmp, /var/tmp]
    steps:
      - run: apt-get update && apt-get install -y --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0
      - run: git config --global --add safe.directory '*'
      - if: matrix.part == 'newest'
        uses: actions/setup-go@v5
        with:
          go-version: stable
          cache: false
      - if: matrix.part == 'newest'
        uses: actions/setup-java@v4
        with:
          distribution: temurin
          java-version: 25
      # Earlier results keep a failure listed, and bring back its seed once the code has changed.
      - uses: actions/cache/restore@v4
        with:
          path: build/test-results
          key: results-${{ matrix.part }}-${{ github.run_id }}-${{ github.run_attempt }}
          restore-keys: results-${{ matrix.part }}-
      - run: scripts/test --release ${{ matrix.part }}
      - if: always()
        uses: actions/cache/save@v4
        with:
          path: build/test-results
          key: results-${{ matrix.part }}-${{ github.run_id }}-${{ github.run_attempt }}
      - if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-${{ matrix.part }}
          path: |
            build/test-logs
            build/test-results
            build/fuzz/runs
