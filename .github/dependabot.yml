version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /deploy/tools, /deploy/monitoring]
    schedule: {interval: weekly}
    groups:
      modules: {update-types: [minor, patch]}
  # The built page is committed, so each of these updates needs `make ui`.
  - package-ecosystem: npm
    directory: /httpapi/ui
    schedule: {interval: monthly}
    groups:
      console: {patterns: ["*"]}
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: monthly}
