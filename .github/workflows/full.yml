name: full

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      stages: ${{ steps.list.outputs.stages }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      # The stages pins and go-get depend on current pins, which only a release requires, so the nightly run omits them.
      - id: list
        shell: bash
        run: |
          stages=$(.ci/full --list | jq -Rnc '[inputs]')
          if [ "$GITHUB_EVENT_NAME" = schedule ]; then
            stages=$(jq -c '. - ["pins", "go-get"]' <<<"$stages")
          fi
          echo "stages=$stages" >>"$GITHUB_OUTPUT"

  stage:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        stage: ${{ fromJSON(needs.list.outputs.stages) }}
    uses: ./.github/workflows/script.yml
    with:
      path: .ci/full
      stage: ${{ matrix.stage }}
