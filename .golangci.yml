version: "2"
run:
  build-tags: [e2e] # the end-to-end tests are code like any other
issues: # show all of them
  max-issues-per-linter: 0
  max-same-issues: 0
linters:
  default: none
  enable: # keep sorted
    - bodyclose
    - errcheck
    - errorlint
    - exhaustive
    - forbidigo
    - gochecknoglobals
    - gochecknoinits
    - govet
    - ineffassign
    - misspell
    - noctx
    - nolintlint
    - revive
    - sloglint
    - staticcheck
    - unconvert
    - unparam
    - unused
    - usetesting
  settings:
    errcheck: {check-type-assertions: true}
    exhaustive: {default-signifies-exhaustive: false}
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: '^time\.Sleep$', msg: "use a timer and ctx; in tests, use testcheck.Sleep inside synctest"}
        - {pattern: '^time\.Now$', msg: "pure code takes now as an argument", pkg: '^time$'}
        - {pattern: '^fmt\.Print', msg: "log with slog, or write to the given io.Writer"}
        - {pattern: '^prometheus\.(MustRegister|DefaultRegisterer)$', msg: "register with the Registerer of the Options"}
    nolintlint: {require-explanation: true, require-specific: true}
    revive:
      rules:
        - {name: context-as-argument}
        - {name: early-return}
        - {name: error-strings}
        - {name: exported}
        - {name: file-length-limit, arguments: [{max: 600, skipComments: true, skipBlankLines: true}]}
        - {name: package-comments}
        - {name: receiver-naming}
        - {name: unused-parameter}
    sloglint: {no-global: all, static-msg: true, key-naming-case: snake, attr-only: true}
  exclusions:
    generated: lax
    rules:
      # Shells own the clock; only the pure core is kept from it.
      - {linters: [forbidigo], text: 'time\.Now', path-except: 'consumer/lease/|partition/(map|hash)\.go'}
      # Tests hold tables and golden data in globals, dial without a context, and share helpers with one caller.
      - {linters: [gochecknoglobals, noctx, unparam], path: '_test\.go|internal/testing/teststack/'}
formatters:
  enable: [gci, gofumpt]
  settings:
    gci: {sections: [standard, default, "prefix(sqsgate)"]}
    gofumpt: {module-path: sqsgate} # without it our imports, which have no dot, pass for the standard library's
