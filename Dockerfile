FROM --platform=$BUILDPLATFORM docker.io/library/golang:1.27 AS build
WORKDIR /src
COPY go.mod go.sum ./
RUN go mod download
COPY . .
ARG TARGETOS TARGETARCH
RUN GOOS=$TARGETOS GOARCH=$TARGETARCH make install BUILDFLAGS=-trimpath PGO=cmd/sqsgate/bench.pgo DESTDIR=/out && mkdir /out/data

FROM scratch
COPY --from=build /etc/ssl/certs/ca-certificates.crt /etc/ssl/certs/
COPY --from=build /out/usr/local/bin/ /usr/local/bin/
COPY --from=build --chown=65532:65532 /out/data /data
USER 65532:65532

# The default data directory, ./sqsgate-data, is inside the volume.
WORKDIR /data
VOLUME /data

# Variables instead of flags, so that `sqsgate health` sees them too and users can replace them.
# auto is all interfaces, or loopback if the server has access keys and the Topic API has no login.
ENV SQSGATE_LISTEN=0.0.0.0:9324 \
    SQSGATE_ADMIN_LISTEN=0.0.0.0:9325 \
    SQSGATE_TOPIC_LISTEN=auto:2136
EXPOSE 9324 9325 2136

HEALTHCHECK --interval=5s --timeout=5s --start-period=60s CMD ["/usr/local/bin/sqsgate", "health"]
ENTRYPOINT ["/usr/local/bin/sqsgate"]
CMD ["serve"]
