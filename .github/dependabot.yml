# "Update a dependency" in CONTRIBUTING.md says what to check in these pull requests.
version: 2
updates:
  - package-ecosystem: gomod
    directories:
      - /
      - /bench
      - /cmd/idemctl/idemctl-cluster
      - /examples/*
      - /idem*
      - /internal/testkit/browser
      - /tests/*
    schedule:
      interval: weekly
    cooldown:
      default-days: 7
    groups:
      go:
        patterns: ["*"]
    ignore:
      - dependency-name: github.com/idembolt/* # .ci/pin sets these versions
  - package-ecosystem: npm
    directory: /clients/js
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    cooldown:
      default-days: 7
    groups:
      actions:
        patterns: ["*"]
