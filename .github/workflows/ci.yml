name: ci

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

# A new commit cancels the run for the same pull request. Every push to main is tested.
concurrency:
  group: ci-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: true

jobs:
  quick:
    uses: ./.github/workflows/script.yml
    with:
      path: .ci/run

  native:
    strategy:
      fail-fast: false
      matrix:
        os: [macos-latest, windows-latest]
    runs-on: ${{ matrix.os }}
    timeout-minutes: 60
    steps:
      - name: Keep the line endings of fixtures
        run: git config --global core.autocrlf false
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
          persist-credentials: false
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
      - if: runner.os == 'macOS'
        run: go test -short -timeout 30m ./...
      - if: runner.os == 'Windows'
        shell: bash
        run: .ci/windows
