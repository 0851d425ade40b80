# `make dist` runs this. Every timestamp is that of the commit, so one commit and one Go version give the same bytes.
# make passes the date, because GoReleaser reads nothing from git in a clone without a remote.
version: 2
project_name: sqsgate
dist: bin/dist

# Snapshot mode needs neither a tag nor a remote.
snapshot:
  version_template: "{{ .Env.VERSION }}"

builds:
  - &build
    id: sqsgate
    main: ./cmd/sqsgate
    binary: sqsgate
    env: [CGO_ENABLED=0]
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64]
    flags: [-trimpath, -buildvcs=true, -pgo=cmd/sqsgate/bench.pgo]
    ldflags: [-s -w] # The default adds the build time.
    mod_timestamp: "{{ .Env.SOURCE_DATE_EPOCH }}"
  - <<: *build
    id: sqsload
    main: ./cmd/sqsload
    binary: sqsload
  - <<: *build
    id: sqsimport
    main: ./cmd/sqsimport
    binary: sqsimport

archives:
  - formats: [tar.gz]
    name_template: "{{ .ProjectName }}_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    wrap_in_directory: true
    builds_info: {owner: root, group: root, mode: 0755, mtime: "{{ .Env.COMMIT_DATE }}"}
    files:
      - src: LICENSE
        info: &file {owner: root, group: root, mode: 0644, mtime: "{{ .Env.COMMIT_DATE }}"}
      - {src: README.md, info: *file}
      - {src: deploy/completions/*, dst: completions, info: *file}

nfpms:
  - formats: [deb, rpm]
    file_name_template: "{{ .ProjectName }}_{{ .Version }}_{{ .Os }}_{{ .Arch }}"
    description: Amazon SQS API on top of YDB topics
    maintainer: The sqsgate authors
    license: Apache-2.0
    section: net
    mtime: "{{ .Env.COMMIT_DATE }}"
    rpm:
      buildhost: localhost
    contents:
      - src: deploy/linux/sqsgate.service
        dst: /usr/lib/systemd/system/sqsgate.service
        file_info: &installed {mode: 0644, mtime: "{{ .Env.COMMIT_DATE }}"}
      - src: deploy/linux/sqsgate.yaml
        dst: /etc/sqsgate/sqsgate.yaml
        type: config|noreplace
        file_info: {mode: 0640, group: sqsgate, mtime: "{{ .Env.COMMIT_DATE }}"}
      - {src: LICENSE, dst: /usr/share/doc/sqsgate/copyright, file_info: *installed}
      - {src: deploy/completions/sqsgate.bash, dst: /usr/share/bash-completion/completions/sqsgate, file_info: *installed}
      - {src: deploy/completions/sqsgate.fish, dst: /usr/share/fish/vendor_completions.d/sqsgate.fish, file_info: *installed}
      - {src: deploy/completions/_sqsgate, dst: /usr/share/zsh/vendor-completions/_sqsgate, packager: deb, file_info: *installed}
      - {src: deploy/completions/_sqsgate, dst: /usr/share/zsh/site-functions/_sqsgate, packager: rpm, file_info: *installed}
    scripts:
      preinstall: deploy/linux/preinstall.sh
      postinstall: deploy/linux/postinstall.sh
      preremove: deploy/linux/preremove.sh
    overrides:
      deb: {dependencies: [passwd], recommends: [ca-certificates]}
      rpm: {dependencies: [/usr/sbin/useradd], recommends: [ca-certificates]}

checksum:
  name_template: checksums.txt

changelog:
  disable: true

release:
  disable: true
