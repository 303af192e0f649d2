# Runs .ci/run on both supported releases of Debian. actionlint accepts this file, but it has not run on GitHub.
name: check

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  check:
    name: Debian ${{ matrix.debian }}
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    strategy:
      fail-fast: false
      matrix:
        debian: [12, 13]
    container:
      image: debian:${{ matrix.debian }}
      # The tests create namespaces, mount file systems and trace their own processes. --init reaps their daemons.
      options: --privileged --init
    steps:
      # Without git, the next step would download an archive.
      - name: Install git
        run: apt-get update -qq && apt-get install -qqy --no-install-recommends ca-certificates git
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the tests of the compatibility promises read earlier releases, and clang-tidy compares with a commit
          persist-credentials: false
      - run: .ci/run
      - name: Keep the logs of a failure
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: logs-debian-${{ matrix.debian }}
          path: build/log
