# Prometheus alert rules for sqsgate. A deployment is identified by its job and, in Kubernetes, its namespace.
# Queue metrics are aggregated with max, so that an alert survives its queue's move to another gateway.
# increase() misses what a counter counted before its first scrape, so rules for single events also match new series above zero.
groups:
  - name: sqsgate
    rules:
      - alert: SqsgateDown
        expr: up{job=~".*sqsgate.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."

      - alert: SqsgateAbsent
        # A pod that is never scheduled is no target. If one Prometheus watches several deployments, copy this rule for each.
        expr: absent(up{job=~".*sqsgate.*"})
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: Prometheus has no sqsgate to scrape.

      - alert: SqsgateNotReady
        # Unlike the rules about requests, this one keeps firing after a load balancer has removed the gateway.
        # Its second line bridges a failed scrape.
        expr: |
          sqsgate_readiness_failing > 0
          or last_over_time(sqsgate_readiness_failing[2m]) > 0 and on (namespace, job, instance) up == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} fails its readiness check {{ $labels.check }}. /readyz on its admin port or the log has the cause."

      - alert: SqsgateBacklogOld
        # The age includes a message's delay, which is at most 15 minutes.
        expr: |
          max by (namespace, job, queue) (sqsgate_queue_oldest_message_age_seconds) > 1800
          unless on (namespace, job, queue) sqsgate_queue_info{dead_letter="true"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The oldest message in {{ $labels.queue }} is {{ $value | humanizeDuration }} old. Check its consumers."

      - alert: SqsgateDeadLetters
        expr: |
          max by (namespace, job, queue) (sqsgate_queue_messages{state="visible"}) > 0
          and on (namespace, job, queue) sqsgate_queue_info{dead_letter="true"}
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The dead-letter queue {{ $labels.queue }} holds {{ $value }} messages."

      - alert: SqsgateDeadLettersNotMoved
        expr: |
          sum by (namespace, job) (
            increase(sqsgate_deadletter_unmovable_total[15m]) > 0
            or last_over_time(sqsgate_deadletter_unmovable_total[15m]) > 0
            unless last_over_time(sqsgate_deadletter_unmovable_total[1h] offset 15m)
          )
        labels: {severity: warning}
        annotations:
          summary: A dead-letter queue is missing or rejects messages. The log names it.

      - alert: SqsgateQueuesOmitted
        expr: sqsgate_queue_depth_omitted > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} omits {{ $value }} queues from its metrics, so their alerts can be late or missing. Raise metrics.max_queues or set metrics.queues."

      - alert: SqsgateQueueDepthUnknown
        expr: sqsgate_queue_depth_unknown > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot count the messages of {{ $value }} queues, so their alerts cannot fire. The log has the cause."

      - alert: SqsgateSubscriptionsOmitted
        expr: sqsgate_subscription_omitted > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} omits {{ $value }} subscriptions from its metrics, so their alerts cannot fire. The console shows their state."

      - alert: SqsgateSubscriptionLagging
        expr: max by (namespace, job, sns_topic, queue) (sqsgate_subscription_lag_seconds) > 900
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Delivery from {{ $labels.sns_topic }} to {{ $labels.queue }} is {{ $value | humanizeDuration }} behind. The topic's page in the console has the cause."

      - alert: SqsgatePublicationsUndelivered
        expr: |
          sum by (namespace, job, sns_topic, queue, outcome) (
            increase(sqsgate_subscription_messages_total{outcome=~"dropped|dead_lettered|expired"}[15m]) > 0
            or last_over_time(sqsgate_subscription_messages_total{outcome=~"dropped|dead_lettered|expired"}[15m]) > 0
            unless last_over_time(sqsgate_subscription_messages_total[1h] offset 15m)
          )
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.queue }} is missing, rejects or is too slow for messages from {{ $labels.sns_topic }} ({{ $labels.outcome }}). The log has the cause."

      - alert: SqsgateDeliveriesDenied
        expr: |
          sum by (namespace, job) (
            increase(sqsgate_policy_decisions_total{mode="enforce",kind="delivery",effect="deny"}[15m]) > 0
            or last_over_time(sqsgate_policy_decisions_total{mode="enforce",kind="delivery",effect="deny"}[15m]) > 0
            unless last_over_time(sqsgate_policy_decisions_total[1h] offset 15m)
          )
        labels: {severity: warning}
        annotations:
          summary: A queue's policy denies deliveries from an SNS topic. SqsgatePublicationsUndelivered names the queue.

      - alert: SqsgateThrottling
        expr: sum by (namespace, job, cause) (rate(sqsgate_partition_throttled_sends_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Sends are being throttled ({{ $labels.cause }}). The dashboard shows the topics."

      - alert: SqsgateDeduplicationBudget
        expr: rate(sqsgate_consumer_deduplication_throttled_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} throttles FIFO sends for lack of memory. Raise limits.deduplication_bytes."

      - alert: SqsgateQueuesUnserved
        expr: sqsgate_gateway_queues_unserved > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot serve {{ $value }} queues. /queuez on its admin port lists the causes."

      - alert: SqsgatePartitionsUnserved
        expr: sqsgate_consumer_partitions_unserved > 0
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot serve {{ $value }} partitions. /queuez on its admin port lists the causes."

      - alert: SqsgateCommitsStalled
        # A stall is counted once a minute.
        expr: increase(sqsgate_consumer_commits_stalled_total[5m]) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot commit finished messages, so their topics keep them. The log has the cause."

      - alert: SqsgateServerErrors
        expr: |
          sum by (namespace, job) (rate(sqsgate_gateway_requests_total{code=~"ServiceUnavailable|InternalError"}[5m]))
          / sum by (namespace, job) (rate(sqsgate_gateway_requests_total[5m])) > 0.01
        for: 10m
        labels: {severity: critical}
        annotations:
          summary: "{{ $value | humanizePercentage }} of requests fail with a server error."

      - alert: SqsgateCatalogUnavailable
        expr: sqsgate_catalog_ready == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot read the queue catalog. /queuez on its admin port has the cause."

      - alert: SqsgateDiskLow
        # Free space is no guide, because finished messages fill the disk until their space is needed.
        expr: sqsgate_topicd_disk_available_bytes < clamp_max(sqsgate_topicd_disk_size_bytes / 5, 10 * 2^30)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has room for only {{ $value | humanize1024 }}B of further messages. Drain the backlog or grow the disk."

      - alert: SqsgateDiskFilling
        expr: |
          predict_linear(sqsgate_topicd_disk_available_bytes[30m], 4 * 3600) < 0
          and sqsgate_topicd_disk_available_bytes < sqsgate_topicd_disk_size_bytes / 2
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "At the current rate, the disk of {{ $labels.instance }} will be full within four hours."

      - alert: SqsgateDiskFull
        expr: sqsgate_topicd_store_disk_full > 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} rejects messages because its disk is full."

      - alert: SqsgateFileFailing
        expr: sqsgate_file_failing > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot use the file of --{{ $labels.file }}. The log has the cause."

      - alert: SqsgateCertificateExpiring
        expr: sqsgate_tls_certificate_expiry_timestamp_seconds - time() < 7 * 86400
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The certificate of the {{ $labels.port }} port of {{ $labels.instance }} expires within a week."
