package main

import (
	"slices"
	"time"
)

// The bases of the rows.
const (
	withKeys       = "--auth-mode=sigv4 --config=$DIR/keys.yaml"
	withCluster    = "--ydb=$YDB"
	withClusterTLS = "--ydb=grpcs://$WEB/local"
	withPeers      = withCluster + " --peer-listen=127.0.0.1:0"
)

const secretInFile = "the-secret-of-a-file"

// wiringFiles returns the contents of the files in $DIR.
func wiringFiles() map[string]string {
	return map[string]string{
		"secret":         secretInFile,
		"queues.yaml":    "queues: [{name: orders, attributes: {MessageRetentionPeriod: 600}, tags: {team: shop}}]",
		"keys.yaml":      "auth: {keys: [{access_key_id: TEAM, secret: " + secretInFile + ", limits: {requests_per_second: 5, request_bytes: 9MiB, queues: 6}}]}",
		"keys-file.yaml": "keys: [{access_key_id: FILE, secret: " + secretInFile + ", limits: {queues: 7}}]\n...\n",
	}
}

// settingsWithoutWiring says why a setting has no row.
func settingsWithoutWiring() map[string]string {
	const port = "Port 0 hides the address, so TestEachPortListensOnItsOwnAddress covers it."
	return map[string]string{
		"listen":            port,
		"admin-listen":      port,
		"topic-listen":      port,
		"ready-file":        "No component keeps it. The scripts serve.txtar and topicd.txtar wait for the file.",
		"stop-delay":        "No component keeps it. TestDrainLastsForTheStopDelay covers it.",
		"topics":            "No component keeps them. The tests in declare_test.go cover their creation.",
		"topicd-state-root": "Only runTopicd reads it, and passes it to the parameter of openTopicd that the row for state-root covers.",
	}
}

// wirings has a row for each setting. A row names a field in every component that uses the setting.
// TestSettingsReachTheComponentsOfQueuesAndTopics covers the components that are created on demand.
func wirings() []wiring {
	return slices.Concat(
		processWirings(), storeWirings(), queueWirings(), apiWirings(), limitWirings(), securityWirings(), clusterWirings(), peerWirings(),
	)
}

func processWirings() []wiring {
	return []wiring{
		{flags: "--log-level=debug", build: supervised, want: fields{"debug": true}},
		{flags: "--log-format=json", build: supervised, want: fields{"handler": "*slog.JSONHandler"}},
		{flags: "--config=$DIR/queues.yaml", key: "config queues", want: fields{
			"server.declarer.opts.Queues": "[{orders map[MessageRetentionPeriod:600] map[team:shop]}]",
		}},
		{flags: "--definitions=$DIR/queues.yaml", want: fields{
			"server.declarer.opts.Queues": "[{orders map[MessageRetentionPeriod:600] map[team:shop]}]",
			"declared":                    "[{orders map[MessageRetentionPeriod:600] map[team:shop]}]",
			"server.opts.Declarations":    "[{orders map[MessageRetentionPeriod:600] map[team:shop]}]",
		}},
		{flags: "--otlp-endpoint=http://$WEB", want: fields{
			"tracer.exporter.collector": "$WEB",
			"server.opts.Tracer":        present,
			"server.sns.opts.Tracer":    present,
			"server.broker.opts.Tracer": present,
		}},
		{flags: "--otlp-sample-ratio=0.25", base: "--otlp-endpoint=http://$WEB", want: fields{"tracer.ratio": 0.25}},
	}
}

func storeWirings() []wiring {
	return []wiring{
		{flags: "--data-dir=$DIR/data", want: fields{"store.store.opts.Dir": "$DIR/data"}},
		{flags: "--in-memory --available-memory=300MiB", key: "in-memory", otherwise: "--data-dir=$DIR/other", want: fields{
			"store.store.opts.MemoryBytes":   86 << 20,
			"adminServer.Handler.opts.Reset": present,
			"server.opts.InMemory":           true,
			"server.overview.opts.InMemory":  true,
		}},
		{flags: "--in-memory-bytes=65MiB", want: fields{"store.store.opts.MemoryBytes": 65 << 20}},
		{flags: "--allow-reset --data-dir=$DIR/reset", key: "allow-reset", otherwise: "--data-dir=$DIR/other", want: fields{"adminServer.Handler.opts.Reset": present}},
		{flags: "--database=/shop", want: fields{
			"store.opts.Database":                "/shop",
			"conn.database":                      "/shop",
			"catalog.opts.Database":              "/shop",
			"catalog.names.Database":             "/shop",
			"catalog.server.database":            "/shop",
			"server.broker.Names.Database":       "/shop",
			"consumer.opts.Database":             "/shop",
			"server.broker.Topics.opts.Database": "/shop",
			"store.opts.State":                   "/shop/sqsgate",
			"store.opts.Private":                 "/shop/sqsgate",
		}},
		{flags: "--topic-advertise=topics.test:2136", want: fields{"store.opts.Advertise": "topics.test:2136"}},
		{flags: "--tls-cert=$CERT --tls-key=$KEY", want: fields{
			"certs.topic.Store.current.files.Cert": "$CERT",
			"certs.topic.Store.current.files.Key":  "$KEY",
			"store.opts.TLS":                       present,
		}},
		{flags: "--topicd-user=reader --topicd-password=secret", want: fields{
			"store.auth.user":     "reader",
			"store.auth.password": "secret",
		}},
		{flags: "--topicd-write-quota=enforce", want: fields{
			"store.opts.EnforceQuota":    true,
			"console.opts.WriteSpeedOff": false,
		}},
		{flags: "--topicd-profile=25.1", want: fields{
			"store.opts.Profile":                      "25.1",
			"store.opts.EnforceQuota":                 true,
			"store.opts.EmptyPartitions":              false,
			"store.opts.BlobBytes":                    8 << 20,
			"consumer.opts.ReadQuota":                 true,
			"server.broker.ReadQuota":                 true,
			"consumer.readBound.Cluster":              true,
			"server.broker.Pool.topics.bound.Cluster": true,
			"console.opts.WriteSpeedOff":              false,
		}},
		{flags: "--topicd-latency=1ms", want: fields{"store.opts.Latency": time.Millisecond}},
		{flags: "--topicd-clock-offset=3s", want: fields{
			"store.opts.Clock":                       offsetClock(3 * time.Second),
			"consumer.opts.CheckClock":               true,
			"consumer.opts.Clock.Remote":             true,
			"catalog.opts.Clock.Remote":              true,
			"server.broker.Topics.opts.Clock.Remote": true,
		}},
		{flags: "--topicd-limits-connections=14", want: fields{
			"topic.table.all": 14,
			"topic.table.own": 7,
		}},
		{flags: "--topicd-limits-connections-per-address=3", want: fields{"topic.table.own": 3}},
		{flags: "--topicd-limits-streams-per-connection=101", want: fields{"store.opts.StreamsPerConnection": 101}},
		{flags: "--topicd-limits-sessions=102", want: fields{"store.opts.Sessions": 102}},
		{flags: "--topicd-limits-paths=103", want: fields{"store.opts.MaxPaths": 103}},
		{flags: "--topicd-limits-partitions=104", want: fields{"store.opts.MaxPartitions": 104}},
		{flags: "--topicd-limits-request-bytes=257MiB", want: fields{"store.ingress.limit": 257 << 20}},
	}
}

func queueWirings() []wiring {
	return []wiring{
		{flags: "--queue-root=team", want: fields{
			"catalog.opts.QueueRoot":                "team",
			"catalog.names.Root":                    "/local/team",
			"catalog.server.root":                   "/local/team",
			"server.broker.Names.QueueRoot":         "team",
			"server.guard.Policies.names.QueueRoot": "team",
			"store.opts.PrivateServes":              "team@ydb-sqs-consumer",
		}},
		{flags: "--state-root=state", want: fields{
			"catalog.opts.StateRoot":  "state",
			"catalog.names.State":     "/local/state",
			"consumer.opts.StateRoot": "state",
			"store.opts.State":        "/local/state",
			"store.opts.Private":      "/local/state",
		}},
		{flags: "--consumer=reader", want: fields{
			"catalog.opts.Consumer":                       "reader",
			"catalog.names.Consumer":                      "reader",
			"server.broker.Names.DefaultConsumer":         "reader",
			"server.guard.Policies.names.DefaultConsumer": "reader",
			"store.opts.PrivateServes":                    "@reader",
		}},
		{flags: "--change-settings-from=old@former", want: fields{
			"catalog.opts.ChangeFrom.QueueRoot": "old",
			"catalog.opts.ChangeFrom.Consumer":  "former",
		}},
		{flags: "--topic-retention=3h", want: fields{"catalog.opts.TopicRetention": 3 * time.Hour}},
		{flags: "--refresh-interval=13s", want: fields{"catalog.opts.RefreshInterval": 13 * time.Second}},
		{flags: "--queue-idle=7m", want: fields{"consumer.opts.IdleAfter": 7 * time.Minute}},
		{flags: "--auto-create-queues", want: fields{"server.opts.AutoCreateQueues": true}},
		{flags: "--auto-create-consumer", want: fields{"catalog.opts.AutoCreateConsumer": true}},
		{flags: "--keep-existing-topics=false", want: fields{"catalog.opts.DropExistingTopics": true}},
		{flags: "--copies-to-all-queues", want: fields{
			"consumer.opts.CopiesToAllQueues": true,
			"server.broker.CopiesToAllQueues": true,
		}},
		{flags: "--receive-decode-bodies", want: fields{"server.opts.DecodeBodies": true}},
		{flags: "--receive-metadata-attributes=false", want: fields{"server.opts.Encodings.OmitHeaders": true}},
		{flags: "--receive-oversize=skip", want: fields{"consumer.opts.SkipOversized": true}},
		{flags: "--codecs=10010=brotli", want: fields{
			"server.opts.Encodings.custom":               "map[10010:brotli]",
			"server.broker.opts.Encodings.custom":        "map[10010:brotli]",
			"server.broker.Topics.opts.Encodings.custom": "map[10010:brotli]",
		}},
	}
}

func apiWirings() []wiring {
	return []wiring{
		{flags: "--region=eu-west-1", want: fields{
			"server.opts.Region":                 "eu-west-1",
			"server.broker.opts.Region":          "eu-west-1",
			"server.broker.Topics.opts.Region":   "eu-west-1",
			"server.guard.names.Region":          "eu-west-1",
			"server.guard.Policies.names.Region": "eu-west-1",
		}},
		{flags: "--account=111111111111", want: fields{
			"server.opts.Account":                 "111111111111",
			"server.broker.opts.Account":          "111111111111",
			"server.broker.Topics.opts.Account":   "111111111111",
			"console.opts.Account":                "111111111111",
			"server.guard.names.Account":          "111111111111",
			"server.guard.Policies.names.Account": "111111111111",
		}},
		{flags: "--public-url=https://sqs.test/base", want: fields{
			"server.opts.PublicURL":               "https://sqs.test/base",
			"server.broker.opts.PublicURL":        "https://sqs.test/base",
			"server.broker.Topics.opts.PublicURL": "https://sqs.test/base",
			"console.opts.Endpoint":               "https://sqs.test/base",
			"server.prefix":                       "/base",
			"server.publicHost":                   "sqs.test",
		}},
		{flags: "--trusted-proxies=10.0.0.0/8", want: fields{
			"clients.opts.Proxies":                 "[10.0.0.0/8]",
			"server.opts.Forwarders":               "[10.0.0.0/8]",
			"server.guard.opts.Forwarders":         "[10.0.0.0/8]",
			"adminServer.Handler.opts.Forwarders":  "[10.0.0.0/8]",
			"adminServer.Handler.opts.Proxies":     "[10.0.0.0/8]",
			"server.opts.ImplicitForwarders":       false,
			"server.guard.opts.ImplicitForwarders": false,
		}},
		{flags: "--strict-arns", want: fields{"server.opts.StrictARNs": true, "server.guard.Policies.opts.StrictARNs": true}},
		{flags: "--strict-arns --region=eu-west-3 --account=123456789012 --consumer=other", build: forReview, want: fields{
			"StrictARNs":      true,
			"Region":          "eu-west-3",
			"Account":         "123456789012",
			"DefaultConsumer": "other",
		}},
		{flags: "--request-timeout=17s", want: fields{
			"server.opts.RequestTimeout":          17 * time.Second,
			"server.declarer.opts.RequestTimeout": 17 * time.Second,
			"server.sns.opts.RequestTimeout":      17 * time.Second,
			"server.broker.opts.RequestTimeout":   17 * time.Second,
			"sqsServer.WriteTimeout":              longPoll + 17*time.Second + time.Minute,
			"adminServer.WriteTimeout":            longPoll + 17*time.Second + time.Minute,
		}},
		{flags: "--aws-cooldowns", want: fields{
			"server.broker.purged.every":  time.Minute,
			"server.broker.deleted.every": time.Minute,
		}},
		{flags: "--cors-origins=https://app.test", want: fields{"server.origins.set": "map[https://app.test:true]"}},
		{flags: "--admin-token=the-token-of-a-flag", want: fields{
			"adminServer.Handler.opts.Token": "the-token-of-a-flag",
			"console.opts.Token":             "the-token-of-a-flag",
			"console.sessions.required":      true,
			"adminServer.Handler.needsToken": true,
		}},
		{flags: "--admin-token-file=$DIR/secret", want: fields{
			"adminServer.Handler.opts.Token": secretInFile,
			"console.opts.Token":             secretInFile,
		}},
		{flags: "--admin-profiles", want: fields{"adminServer.Handler.opts.Profiles": true}},
		{flags: "--console-read-only", want: fields{
			"adminServer.Handler.opts.ReadOnly": true,
			"console.opts.ReadOnly":             true,
		}},
		{flags: "--console-off", want: fields{
			"console":                          absent,
			"adminServer.Handler.opts.Console": absent,
		}},
		{flags: "--metrics-max-queues=5", want: fields{
			"depth.opts.MaxQueues":    5,
			"depth.traffic.maxQueues": 5,
		}},
		{flags: "--metrics-queues=orders", want: fields{
			"depth.opts.Filter.expr":    "^(?:orders)$",
			"depth.traffic.filter.expr": "^(?:orders)$",
		}},
	}
}

func limitWirings() []wiring {
	return []wiring{
		{flags: "--limits-queues=11", want: fields{"catalog.quota.limits.Queues": 11}},
		{flags: "--limits-partitions-per-queue=12", want: fields{"catalog.quota.limits.PartitionsPerQueue": 12}},
		{flags: "--limits-partitions=13", want: fields{"catalog.quota.limits.Partitions": 13}},
		{flags: "--limits-name-depth=3", want: fields{"catalog.quota.limits.NameDepth": 3}},
		{flags: "--limits-delayed-messages=200001", want: fields{"consumer.aside.budget.limit": 200001}},
		{flags: "--limits-deduplication-bytes=17MiB", want: fields{"consumer.opts.DeduplicationBytes": 17 << 20}},
		{flags: "--limits-delivery-bytes=34MiB", want: fields{
			"server.broker.Topics.opts.DeliveryBytes": 34 << 20,
			"server.broker.Topics.budget.writeBytes":  17 << 20,
		}},
		{flags: "--limits-connections=18", want: fields{
			"clients.all": 18,
			"clients.own": 9,
		}},
		{flags: "--limits-connections-per-address=4", want: fields{"clients.own": 4}},
		{flags: "--limits-header-bytes=9KiB", want: fields{
			"sqsServer.MaxHeaderBytes":   9 << 10,
			"adminServer.MaxHeaderBytes": 9 << 10,
		}},
		{flags: "--limits-requests=30000", want: fields{"server.maxInFlight": 30000}},
		{flags: "--limits-request-bytes=65MiB", want: fields{"server.bodies.limit": 65 << 20}},
		{flags: "--limits-response-bytes=130MiB", want: fields{
			"server.responses.limit": 130 << 20,
			"consumer.memory.limit":  65 << 20,
		}},
		{flags: "--receive-max-response-bytes=9MiB", want: fields{"consumer.opts.MaxResponseBytes": 9 << 20}},
		{flags: "--available-memory=300MiB", want: fields{"consumer.opts.DeduplicationBytes": 22 << 20}},
		{flags: "--body-cache-bytes=400MiB", want: fields{
			"consumer.bodies.limit":                        400 << 20,
			"consumer.readBound.Budget.limit":              100 << 20,
			"server.broker.Pool.topics.bound.Budget.limit": 100 << 20,
		}},
		{flags: "--fifo-messages-per-second-per-partition=7", want: fields{"server.broker.Pool.opts.FIFORate": 7}},
		{flags: "--fifo-throttle-wait=3s", want: fields{"server.broker.Pool.opts.ThrottleWait": 3 * time.Second}},
	}
}

func securityWirings() []wiring {
	return []wiring{
		{flags: "--auth-mode=sigv4 --config=$DIR/keys.yaml", key: "auth-mode auth-keys", want: fields{
			"server.guard.callers.Verifier":                          present,
			"server.guard.callers.use.TEAM.limits.RequestsPerSecond": 5,
			"server.guard.callers.use.TEAM.limits.RequestBytes":      9 << 20,
			"server.guard.callers.use.TEAM.limits.Queues":            6,
		}},
		{flags: "--auth-keys-file=$DIR/keys-file.yaml", base: withKeys, want: fields{
			"server.guard.callers.use.FILE.limits.Queues": 7,
			"keys.path": "$DIR/keys-file.yaml",
		}},
		{flags: "--topicd-anonymous", base: withKeys, want: fields{"store.opts.Rejection": ""}},
		{flags: "--auth-strict-region", base: withKeys, want: fields{"server.guard.callers.Verifier.opts.Region": "us-east-1"}},
		{flags: "--auth-policies=enforce", want: fields{
			"server.guard.opts.Policies":          "enforce",
			"server.guard.Policies.opts.Policies": "enforce",
		}},
		{flags: "--auth-condition-keys=aws:PrincipalOrgID=o-1", want: fields{"server.guard.Policies.opts.ConditionKeys": "[aws:PrincipalOrgID=o-1]"}},
		{flags: "--audit-log=$DIR/audit.log", want: fields{
			"server.opts.Audit":              present,
			"server.declarer.opts.Audit":     present,
			"server.guard.opts.Audit":        present,
			"adminServer.Handler.opts.Audit": present,
			"console.opts.Audit":             present,
			"adminServer.Handler.audit":      present,
		}},
		{flags: "--sqs-tls-cert=$CERT --sqs-tls-key=$KEY --sqs-tls-client-ca=$CA", want: fields{
			"certs.sqs.Store.current.files.Cert": "$CERT",
			"certs.sqs.Store.current.files.Key":  "$KEY",
			"certs.sqs.Store.current.files.CA":   "$CA",
		}},
		{flags: "--admin-tls-cert=$CERT --admin-tls-key=$KEY --admin-tls-client-ca=$CA", want: fields{
			"certs.admin.Store.current.files.Cert":       "$CERT",
			"certs.admin.Store.current.files.Key":        "$KEY",
			"certs.admin.Store.current.files.CA":         "$CA",
			"adminServer.Handler.opts.ClientCertificate": true,
			"adminServer.Handler.certificate":            true,
		}},
	}
}

func clusterWirings() []wiring {
	return []wiring{
		{flags: "--ydb=$YDB", want: fields{
			"conn.link.opts.DSN":                  "$YDB",
			"store":                               absent,
			"adminServer.Handler.opts.Checkpoint": absent,
			"console.opts.Disk":                   absent,
			"membership.cluster.opts.Standalone":  true,
			"consumer.opts.ReadQuota":             true,
			"consumer.opts.CheckClock":            true,
			"server.broker.Pool.opts.NewIDs":      64,
			"console.opts.WriteSpeedOff":          false,
			"depth.opts.Wait":                     time.Duration(0),
		}},
		{flags: "--ydb-user=reader --ydb-password=secret", base: withCluster, want: fields{
			"conn.link.opts.User":     "reader",
			"conn.link.opts.Password": "secret",
		}},
		{flags: "--ydb-user=reader --ydb-password-file=$DIR/secret", base: withCluster, want: fields{"conn.link.opts.PasswordFile": "$DIR/secret"}},
		{flags: "--ydb-user=reader --ydb-user-in-database", base: withCluster, want: fields{"conn.link.opts.UserInDatabase": true}},
		{flags: "--ydb-token=token", base: withCluster, want: fields{"conn.link.opts.Token": "token"}},
		{flags: "--ydb-token-file=$DIR/secret", base: withCluster, want: fields{"conn.link.opts.TokenFile": "$DIR/secret"}},
		{flags: "--ydb-balancer=single", base: withCluster, want: fields{"conn.link.opts.Balancer": "single"}},
		{flags: "--ydb-ca-file=$CA", base: withClusterTLS, build: undialed, want: fields{"CAFile": "$CA"}},
		{flags: "--ydb-client-cert-file=$CERT --ydb-client-key-file=$KEY", base: withClusterTLS, build: undialed, want: fields{
			"CertFile": "$CERT",
			"KeyFile":  "$KEY",
		}},
		{flags: "--ydb-sa-key={} --ydb-iam-endpoint=$WEB", base: withClusterTLS, build: undialed, want: fields{
			"ServiceAccountKey": "{}",
			"IAMEndpoint":       "$WEB",
		}},
		{flags: "--ydb-sa-key-file=$DIR/secret", base: withClusterTLS, build: undialed, want: fields{"ServiceAccountKeyFile": "$DIR/secret"}},
		{flags: "--ydb-metadata-credentials --ydb-metadata-url=http://$WEB", base: withClusterTLS, build: undialed, want: fields{
			"Metadata":    true,
			"MetadataURL": "http://$WEB",
		}},
		{flags: "--ydb-oauth2-key-file=$DIR/secret", base: withClusterTLS, build: undialed, want: fields{"OAuth2KeyFile": "$DIR/secret"}},
	}
}

func peerWirings() []wiring {
	return []wiring{
		{flags: "--peer-listen=127.0.0.1:0", base: withCluster, want: fields{
			"membership.server":                  present,
			"membership.cluster.opts.Probe":      present,
			"membership.cluster.opts.Standalone": false,
		}},
		{flags: "--peer-advertise=$WEB", base: withPeers, want: fields{
			"membership.cluster.opts.Peer": "$WEB",
			"consumer.readerName":          "home/$WEB",
			"membership.cluster.opts.Name": "$WEB",
			"consumer.opts.Address":        "$WEB",
		}},
		{flags: "--peer-name=first", base: withPeers, want: fields{
			"membership.cluster.opts.Name":               "first",
			"membership.conns.opts.Name":                 "first",
			"server.broker.Pool.opts.Name":               "first",
			"membership.cluster.holder.opts.Description": "first",
		}},
		{flags: "--peer-secret=the-secret-of-a-flag", base: withPeers, want: fields{"membership.conns.opts.Secrets": [][]byte{[]byte("the-secret-of-a-flag")}}},
		{flags: "--peer-secret-file=$DIR/secret", base: withPeers, want: fields{"membership.conns.opts.Secrets": [][]byte{[]byte(secretInFile)}}},
		{flags: "--peer-tls-cert=$CERT --peer-tls-key=$KEY --peer-tls-ca=$CA", base: withPeers, want: fields{
			"certs.peer.Store.current.files.Cert": "$CERT",
			"certs.peer.Store.current.files.Key":  "$KEY",
			"certs.peer.Store.current.files.CA":   "$CA",
			"membership.conns.opts.TLS":           present,
		}},
		{flags: "--peer-session-timeout=4s", base: withCluster, want: fields{
			"membership.cluster.opts.SessionTimeout": 4 * time.Second,
			"membership.cluster.holder.opts.Timeout": 4 * time.Second,
		}},
		{flags: "--state-root=state", base: withPeers, want: fields{
			"membership.cluster.opts.StateRoot":   "state",
			"membership.conns.opts.StateRoot":     "state",
			"membership.cluster.holder.opts.Node": "/local/state/members",
		}},
	}
}
