# Linters of .ci/lint. The bar: every finding is worth fixing, and none is
# tolerated. Who may import whom and which calls are banned where is not here:
# those tables, with their reasons, are in internal/dev/archtest/rules_test.go.
#
# Tried and left out, because on this code all they found was meant so:
# bodyclose (bodies that a type owns and closes), contextcheck (contexts of a
# lifetime, and those of a shutdown), wastedassign, and revive's defer in loops
# and time-naming (retryMin is a minimum).
version: "2"

run:
  # The gate has no stdin and no second chance: never change go.mod.
  modules-download-mode: readonly

linters:
  default: none
  enable:
    - copyloopvar
    - durationcheck
    - errcheck
    - errorlint
    - fatcontext
    - funlen
    - govet
    - ineffassign
    - misspell
    - nilerr
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usetesting
  settings:
    errcheck:
      check-type-assertions: false
      exclude-functions:
        # These never fail, by their documentation.
        - (*bytes.Buffer).Write
        - (*strings.Builder).Write
        - (hash.Hash).Write
        - (*math/rand/v2.ChaCha8).Read
        # Closing what was only read loses nothing.
        - (io.ReadCloser).Close
        - (net.Conn).Close
        - (net.Listener).Close
    errorlint:
      # io.EOF and friends are compared with errors.Is all the same.
      errorf: true
      asserts: true
      comparison: true
    funlen:
      lines: 100
      statements: 60
      ignore-comments: true
    govet:
      enable-all: true
      disable:
        # Order fields for the reader; the few hot structs say so themselves.
        - fieldalignment
        # err is shadowed on purpose in if err := ...; err != nil.
        - shadow
    nolintlint:
      require-explanation: true
      require-specific: true
    revive:
      enable-all-rules: false
      rules:
        - name: atomic
        - name: blank-imports
        - name: constant-logical-expr
        - name: context-as-argument
        - name: context-keys-type
        - name: defer
          arguments: [[recover, immediate-recover, return]]
        - name: dot-imports
        - name: duplicated-imports
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: exported
        - name: identical-branches
        - name: increment-decrement
        - name: indent-error-flow
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: string-of-int
        - name: superfluous-else
        - name: time-equal
        - name: unexported-return
        - name: unreachable-code
        - name: use-errors-new
        - name: var-declaration
        - name: var-naming
          arguments: [[], [], [{skipPackageNameChecks: true}]]
        - name: waitgroup-by-value
    sloglint:
      static-msg: true
      msg-style: lowercased
      no-mixed-args: true
      key-naming-case: snake
      # Errors have one key, err, so that one filter finds them all.
      forbidden-keys: [error]
    staticcheck:
      checks:
        - all
        # revive's exported and package-comments say the same, once.
        - -ST1000
        - -ST1020
        - -ST1021
        - -ST1022
        # Quick fixes are editor suggestions.
        - -QF*
    unparam:
      check-exported: false
    usetesting:
      # t.Context ends before the cleanups that close what uses it.
      context-background: false
      context-todo: false
      os-setenv: true
      # What tests share, or keep when they fail, outlives one test.
      os-mkdir-temp: false
      os-temp-dir: false
  exclusions:
    generated: strict
    rules:
      # A helper may be more general than its callers of today.
      - linters: [unparam]
        text: always receives
      # A connection that cannot be closed, or told when to give up, is broken;
      # its next read or write says so.
      - linters: [errcheck]
        text: '`(\w+\.)*(c|conn)\.(Close|Set\w*Deadline)`'
      # Reports for people, on a terminal that is gone when writing fails.
      - path: ^(bench|cmd|internal/dev/citool)/
        linters: [errcheck]
        text: fmt\.Fprint
      # A test may drop the error of a clean-up, be as long as its table, and
      # needs no prose on what only it can see.
      - path: _test\.go
        linters: [errcheck]
        text: (Close|Remove|RemoveAll|Shutdown)
      - path: _test\.go
        linters: [funlen, unparam]
      - path: _test\.go
        linters: [revive]
        text: "^exported: "
      # The type above a block of constants says what they are; a comment on one
      # of them has the form "Name: what it means".
      - linters: [revive]
        text: "^exported: (exported const|comment on exported const) "

formatters:
  enable:
    - gofmt

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
