# Runs .ci/run, or a stage of .ci/full, for the other workflows.
name: script

on:
  workflow_call:
    inputs:
      path:
        description: The script to run
        type: string
        required: true
      stage:
        description: The stage of .ci/full to run
        type: string
        default: ""

permissions:
  contents: read

jobs:
  linux:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    # The scripts run as root and install Debian 12's packages.
    container:
      image: golang:1.27-bookworm
      # Tests wait for orphaned processes to be reaped, and mount file systems, also on loop devices that appear after the start.
      # The host's /dev also gives Chromium enough shared memory.
      options: --init --privileged --volume /dev:/dev
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # the lint and compatibility checks read earlier commits
          persist-credentials: false
      - name: Take ownership of the checkout, as git requires
        run: chown -R root:root .
      - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
        with:
          init-shell: none
      - name: Run ${{ inputs.path }} ${{ inputs.stage }}
        run: '"$SCRIPT" ${STAGE:+"$STAGE"}'
        env:
          SCRIPT: ${{ inputs.path }}
          STAGE: ${{ inputs.stage }}
          DEBIAN_FRONTEND: noninteractive
