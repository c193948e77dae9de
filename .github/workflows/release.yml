name: release

# GitHub starts no workflow for a push of more than three tags. Push the root module's tag separately, after those of the nested
# modules, or start this workflow manually on that tag.
on:
  push:
    tags: ["v[0-9]+.[0-9]+.[0-9]+*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  full:
    uses: ./.github/workflows/full.yml

  govulncheck:
    uses: ./.github/workflows/govulncheck.yml

  publish:
    needs: [full, govulncheck]
    if: startsWith(github.ref, 'refs/tags/v')
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions:
      contents: write # creates the release and uploads its files
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # goreleaser reads the previous tag
          persist-credentials: false
      - name: Take the release notes from CHANGELOG.md
        run: .ci/release-notes "$GITHUB_REF_NAME" >"$RUNNER_TEMP/notes.md" # goreleaser requires a clean checkout
      - uses: actions/setup-go@b7ad1dad31e06c5925ef5d2fc7ad053ef454303e # v7.0.0
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # a release uses nothing that another run compiled
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - name: Install the tools that .ci/packages tests with
        run: |
          micromamba create -qy -p "$RUNNER_TEMP/release" -c conda-forge goreleaser=2.11.2 syft=1.44.0 # as in .ci/packages
          echo "$RUNNER_TEMP/release/bin" >>"$GITHUB_PATH"
      - run: goreleaser release --clean --release-notes "$RUNNER_TEMP/notes.md"
        env:
          GITHUB_TOKEN: ${{ github.token }}
          GORELEASER_CURRENT_TAG: ${{ github.ref_name }} # the nested modules have tags on the same commit
