# promtool test rules alerts_test.yaml. Each alert is checked before it is due and when it fires.
rule_files: [alerts.yaml]
evaluation_interval: 1m
tests:
  - name: an old backlog fires across a move to another gateway, but not in a dead-letter queue
    interval: 1m
    input_series:
      - {series: 'sqsgate_queue_oldest_message_age_seconds{job="a",instance="1",queue="orders"}', values: 3600x5 stale}
      - {series: 'sqsgate_queue_oldest_message_age_seconds{job="a",instance="2",queue="orders"}', values: _x5 3600x10}
      - {series: 'sqsgate_queue_oldest_message_age_seconds{job="a",instance="1",queue="delayed"}', values: 900x15}
      - {series: 'sqsgate_queue_oldest_message_age_seconds{job="a",instance="1",queue="dead"}', values: 9000x15}
      - {series: 'sqsgate_queue_info{job="a",instance="1",queue="dead",dead_letter="true"}', values: 1x15}
      - {series: 'sqsgate_queue_info{job="b",instance="3",queue="orders",dead_letter="true"}', values: 1x15}
    alert_rule_test:
      - {alertname: SqsgateBacklogOld, eval_time: 9m, exp_alerts: []}
      - alertname: SqsgateBacklogOld
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, queue: orders}
            exp_annotations:
              summary: "The oldest message in orders is 1h 0m 0s old. Check its consumers."
              runbook: docs/troubleshooting.md#daily-incidents

  - name: one blocked group fires after 40 minutes, although the other groups continue
    interval: 1m
    input_series:
      - {series: 'sqsgate_queue_oldest_message_age_seconds{queue="orders.fifo"}', values: 1+60x45}
      - {series: 'sqsgate_queue_messages{queue="orders.fifo",state="in_flight"}', values: 1x45}
      - {series: 'sqsgate_queue_received_messages_total{queue="orders.fifo"}', values: 0+6000x45}
    alert_rule_test:
      - {alertname: SqsgateBacklogOld, eval_time: 39m, exp_alerts: []}
      - alertname: SqsgateBacklogOld
        eval_time: 40m
        exp_alerts:
          - exp_labels: {severity: warning, queue: orders.fifo}
            exp_annotations:
              summary: "The oldest message in orders.fifo is 40m 1s old. Check its consumers."
              runbook: docs/troubleshooting.md#daily-incidents

  - name: a reader that is stuck in one partition fires after 11 minutes, until it commits there
    interval: 1m
    input_series:
      - {series: 'sqsgate_reader_pending_offset{topic="/local/orders",consumer="ledger",partition="0"}', values: 0+100x30}
      - {series: 'sqsgate_reader_pending_offset{topic="/local/orders",consumer="ledger",partition="1"}', values: 5 7x18 8+50x10}
    alert_rule_test:
      - {alertname: SqsgateReaderStalled, eval_time: 11m, exp_alerts: []}
      - alertname: SqsgateReaderStalled
        eval_time: 12m
        exp_alerts: &stalled_ledger
          - exp_labels: {severity: warning, topic: /local/orders, consumer: ledger}
            exp_annotations:
              summary: >-
                The consumer ledger of /local/orders has committed nothing for over 10 minutes in a partition with a backlog.
                "sqsgate readers show" lists its partitions.
              runbook: docs/runbooks.md#a-reader-is-stuck
      - {alertname: SqsgateReaderStalled, eval_time: 19m, exp_alerts: *stalled_ledger}
      - {alertname: SqsgateReaderStalled, eval_time: 20m, exp_alerts: []}

  - name: a stopped reader fires once and in time, although no gateway exports it for four minutes and then another does
    interval: 1m
    input_series:
      - {series: 'sqsgate_reader_pending_offset{instance="a",topic="/local/orders",consumer="ledger",partition="0"}', values: 0x7 stale}
      - {series: 'sqsgate_reader_pending_offset{instance="a",topic="/local/orders",consumer="ledger",partition="1"}', values: 9x7 stale}
      - {series: 'sqsgate_reader_pending_offset{instance="b",topic="/local/orders",consumer="ledger",partition="0"}', values: _x12 0x20}
      - {series: 'sqsgate_reader_pending_offset{instance="b",topic="/local/orders",consumer="ledger",partition="1"}', values: _x12 9x20}
    alert_rule_test:
      - {alertname: SqsgateReaderStalled, eval_time: 12m, exp_alerts: *stalled_ledger}
    promql_expr_test:
      - expr: count_over_time(ALERTS{alertname="SqsgateReaderStalled"}[18m30s])
        eval_time: 30m
        exp_samples:
          - {labels: '{alertname="SqsgateReaderStalled",alertstate="firing",severity="warning",topic="/local/orders",consumer="ledger"}', value: 19}

  - name: readers that commit now and then, get a rare message, or have had to wait for their turn do not fire
    interval: 1m
    input_series:
      - {series: 'sqsgate_reader_pending_offset{consumer="slow",partition="0"}', values: 0x9 1x9 2x9 3x9}
      - {series: 'sqsgate_reader_pending_offset{consumer="sparse",partition="0"}', values: 0 stale _x12 1 stale _x12 2 stale}
      - {series: 'sqsgate_reader_pending_offset{consumer="waited",partition="0"}', values: 4x3 stale _x12 4 5+9x20}
      - {series: 'sqsgate_reader_pending_offset{job="a",consumer="twins",partition="0"}', values: 7x5 stale}
      - {series: 'sqsgate_reader_pending_offset{job="b",consumer="twins",partition="0"}', values: _x8 7x5 stale}
    promql_expr_test:
      - {expr: 'count_over_time(ALERTS{alertname="SqsgateReaderStalled"}[1h])', eval_time: 39m, exp_samples: []}

  - name: a Topic API reader fires at a quarter of its retention until it catches up, also through a failed scrape
    interval: 1m
    input_series:
      - {series: 'sqsgate_reader_oldest_message_age_seconds{topic="/local/orders",consumer="analytics"}', values: 0+60x10 stale 720 0x5}
      - {series: 'sqsgate_reader_retention_seconds{topic="/local/orders",consumer="analytics"}', values: 2400x10 stale 2400x6}
      - {series: 'sqsgate_reader_oldest_message_age_seconds{topic="/local/orders",consumer="prompt"}', values: 5x18}
      - {series: 'sqsgate_reader_retention_seconds{topic="/local/orders",consumer="prompt"}', values: 2400x18}
      - {series: 'sqsgate_reader_oldest_message_age_seconds{topic="/local/orders",consumer="important"}', values: 900000x18}
    alert_rule_test:
      - {alertname: SqsgateReaderBehind, eval_time: 9m, exp_alerts: []}
      - alertname: SqsgateReaderBehind
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, topic: /local/orders, consumer: analytics}
            exp_annotations:
              summary: "The oldest message that the consumer analytics of /local/orders has not committed has used 25% of the time for which the topic keeps it. Check the application that reads with this consumer."
              runbook: docs/monitoring.md#topic-api-readers
      - {alertname: SqsgateReaderBehind, eval_time: 14m, exp_alerts: []}

  - name: a backlog fires at 80% of its retention period until that is raised, also in a dead-letter queue
    interval: 1m
    input_series:
      - {series: 'sqsgate_queue_oldest_message_age_seconds{queue="orders"}', values: 0+60x12}
      - {series: 'sqsgate_queue_retention_seconds{queue="orders"}', values: 600x9 86400x3}
      - {series: 'sqsgate_queue_oldest_message_age_seconds{queue="dead"}', values: 0+60x12}
      - {series: 'sqsgate_queue_retention_seconds{queue="dead"}', values: 800x12}
      - {series: 'sqsgate_queue_info{queue="dead",dead_letter="true"}', values: 1x12}
      - {series: 'sqsgate_queue_oldest_message_age_seconds{queue="idle"}', values: 0x12}
      - {series: 'sqsgate_queue_retention_seconds{queue="idle"}', values: 60x12}
      - {series: 'sqsgate_queue_oldest_message_age_seconds{queue="delayed"}', values: 900x12}
      - {series: 'sqsgate_queue_retention_seconds{queue="delayed"}', values: 3600x12}
      - {series: 'sqsgate_queue_oldest_message_age_seconds{queue="restored"}', values: 90000+60x12}
      - {series: 'sqsgate_queue_retention_used_seconds{queue="restored"}', values: 0+60x12}
      - {series: 'sqsgate_queue_retention_seconds{queue="restored"}', values: 3600x12}
    alert_rule_test:
      - {alertname: SqsgateBacklogExpiring, eval_time: 7m, exp_alerts: []}
      - alertname: SqsgateBacklogExpiring
        eval_time: 8m
        exp_alerts:
          - exp_labels: {severity: warning, queue: orders}
            exp_annotations:
              summary: "The oldest message in orders has used 80% of its retention period, and is lost at its end. Raise MessageRetentionPeriod, to at most 14 days. For a standard queue, also raise it on the dead-letter queue, because dead letters keep their age."
              runbook: docs/troubleshooting.md#a-backlog-nears-its-retention-period
      - alertname: SqsgateBacklogExpiring
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, queue: dead}
            exp_annotations:
              summary: "The oldest message in dead has used 90% of its retention period, and is lost at its end. Raise MessageRetentionPeriod, to at most 14 days. For a standard queue, also raise it on the dead-letter queue, because dead letters keep their age."
              runbook: docs/troubleshooting.md#a-backlog-nears-its-retention-period

  - name: workers are dead 15 minutes after the last receive, or after the first message if there was none
    interval: 1m
    input_series:
      - {series: 'up{job="a",instance="1"}', values: 1x30}
      - {series: 'sqsgate_queue_traffic_omitted{job="a",instance="1"}', values: 0x30}
      - {series: 'up{job="a",instance="2"}', values: 1x30}
      - {series: 'sqsgate_queue_traffic_omitted{job="a",instance="2"}', values: 0x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="abandoned",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="abandoned",state="in_flight"}', values: 0x30}
      - {series: 'sqsgate_queue_received_messages_total{job="a",instance="2",queue="abandoned"}', values: 0+10x5 50x25}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="unread",state="visible"}', values: 0x4 40x25}
    alert_rule_test:
      - {alertname: SqsgateWorkersDead, eval_time: 19m, exp_alerts: []}
      - alertname: SqsgateWorkersDead
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, queue: abandoned}
            exp_annotations:
              summary: "abandoned has 40 visible messages, but none has been received for 15 minutes. Check that its workers are running."
              runbook: docs/troubleshooting.md#no-worker-receives
          - exp_labels: {severity: warning, job: a, queue: unread}
            exp_annotations:
              summary: "unread has 40 visible messages, but none has been received for 15 minutes. Check that its workers are running."
              runbook: docs/troubleshooting.md#no-worker-receives

  - name: workers are not dead if any gateway or the Topic API serves them, or if there is nothing to receive
    interval: 1m
    input_series:
      - {series: 'up{job="a",instance="1"}', values: 1x30}
      - {series: 'sqsgate_queue_traffic_omitted{job="a",instance="1"}', values: 0x30}
      - {series: 'up{job="a",instance="2"}', values: 1x30}
      - {series: 'sqsgate_queue_traffic_omitted{job="a",instance="2"}', values: 0x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="busy",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_received_messages_total{job="a",instance="1",queue="busy"}', values: 0x30}
      - {series: 'sqsgate_queue_received_messages_total{job="a",instance="2",queue="busy"}', values: 0+1x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="resumed",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_received_messages_total{job="a",instance="2",queue="resumed"}', values: _x14 7x16}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="long-job",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="long-job",state="in_flight"}', values: 1x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="idle",state="visible"}', values: 0x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="delayed",state="visible"}', values: 0x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="delayed",state="delayed"}', values: 40x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="events@shop",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_oldest_message_age_seconds{job="a",instance="1",queue="events@shop"}', values: 2x30}
      - {series: 'sqsgate_queue_messages{job="a",instance="1",queue="dead",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_info{job="a",instance="1",queue="dead",dead_letter="true"}', values: 1x30}
    alert_rule_test:
      - {alertname: SqsgateWorkersDead, eval_time: 15m, exp_alerts: []}
      - {alertname: SqsgateWorkersDead, eval_time: 25m, exp_alerts: []}

  - name: a counter that is omitted, or that a gateway lacks, is not a zero
    interval: 1m
    input_series:
      - {series: 'up{job="omits",instance="1"}', values: 1x30}
      - {series: 'sqsgate_queue_traffic_omitted{job="omits",instance="1"}', values: 0x30}
      - {series: 'up{job="omits",instance="2"}', values: 1x30}
      - {series: 'sqsgate_queue_traffic_omitted{job="omits",instance="2"}', values: 3x30}
      - {series: 'sqsgate_queue_messages{job="omits",instance="1",queue="unknown",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_received_messages_total{job="omits",instance="1",queue="unknown"}', values: 0x30}
      - {series: 'sqsgate_queue_messages{job="omits",instance="1",queue="known",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_received_messages_total{job="omits",instance="1",queue="known"}', values: 0x30}
      - {series: 'sqsgate_queue_received_messages_total{job="omits",instance="2",queue="known"}', values: 0x30}
      - {series: 'up{job="upgrading",instance="1"}', values: 1x30}
      - {series: 'sqsgate_queue_traffic_omitted{job="upgrading",instance="1"}', values: 0x30}
      - {series: 'up{job="upgrading",instance="2"}', values: 1x30}
      - {series: 'sqsgate_queue_messages{job="upgrading",instance="1",queue="unknown",state="visible"}', values: 40x30}
      - {series: 'sqsgate_queue_received_messages_total{job="upgrading",instance="1",queue="unknown"}', values: 0x30}
    alert_rule_test:
      - alertname: SqsgateWorkersDead
        eval_time: 20m
        exp_alerts:
          - exp_labels: {severity: warning, job: omits, queue: known}
            exp_annotations:
              summary: "known has 40 visible messages, but none has been received for 15 minutes. Check that its workers are running."
              runbook: docs/troubleshooting.md#no-worker-receives
      - {alertname: SqsgateQueuesOmitted, eval_time: 20m, exp_alerts: []}

  - name: lasting redeliveries fire, but a burst, a few, or one retry in twenty do not
    interval: 1m
    input_series:
      - {series: 'sqsgate_queue_received_messages_total{instance="1",queue="slow"}', values: 0+100x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="1",queue="slow"}', values: 0+100x20}
      - {series: 'sqsgate_queue_received_messages_total{instance="2",queue="slow"}', values: 0+100x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="2",queue="slow"}', values: 0x20}
      - {series: 'sqsgate_queue_received_messages_total{instance="1",queue="burst"}', values: 0 500x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="1",queue="burst"}', values: 0 500x20}
      - {series: 'sqsgate_queue_received_messages_total{instance="1",queue="few"}', values: 0+0.5x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="1",queue="few"}', values: 0+0.5x20}
      - {series: 'sqsgate_queue_received_messages_total{instance="1",queue="healthy"}', values: 0+2100x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="1",queue="healthy"}', values: 0+100x20}
      # One retry in twenty delivers a whole batch of ten again.
      - {series: 'sqsgate_queue_received_messages_total{instance="1",queue="batches.fifo"}', values: 0+300x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="1",queue="batches.fifo"}', values: 0+100x20}
      - {series: 'sqsgate_queue_received_messages_total{instance="1",queue="below"}', values: 0+100x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="1",queue="below"}', values: 0+39x20}
      - {series: 'sqsgate_queue_received_messages_total{instance="1",queue="above"}', values: 0+100x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="1",queue="above"}', values: 0+41x20}
      - {series: 'sqsgate_queue_received_messages_total{instance="1",queue="idle"}', values: 9x20}
      - {series: 'sqsgate_queue_redelivered_messages_total{instance="1",queue="idle"}', values: 9x20}
    alert_rule_test:
      - {alertname: SqsgateRedeliveries, eval_time: 10m, exp_alerts: []}
      - alertname: SqsgateRedeliveries
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, queue: above}
            exp_annotations:
              summary: "41% of the messages received from above are redeliveries. Its VisibilityTimeout is too short, or its handlers fail."
              runbook: docs/troubleshooting.md#messages-arrive-twice
          - exp_labels: {severity: warning, queue: slow}
            exp_annotations:
              summary: "50% of the messages received from slow are redeliveries. Its VisibilityTimeout is too short, or its handlers fail."
              runbook: docs/troubleshooting.md#messages-arrive-twice

  - name: a subscription fires if it lags or cannot deliver, but not if it filters
    interval: 1m
    input_series:
      - {series: 'sqsgate_subscription_lag_seconds{instance="1",sns_topic="t",queue="slow"}', values: 1200x2 stale}
      - {series: 'sqsgate_subscription_lag_seconds{instance="2",sns_topic="t",queue="slow"}', values: _x2 1200x8}
      - {series: 'sqsgate_subscription_lag_seconds{instance="1",sns_topic="t",queue="gone"}', values: 1x10}
      - {series: 'sqsgate_subscription_messages_total{sns_topic="t",queue="gone",outcome="dropped"}', values: 0x5 1x5}
      - {series: 'sqsgate_subscription_messages_total{sns_topic="t",queue="gone",outcome="filtered"}', values: 0+9x10}
    alert_rule_test:
      - {alertname: SqsgateSubscriptionLagging, eval_time: 4m, exp_alerts: []}
      - alertname: SqsgateSubscriptionLagging
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, sns_topic: t, queue: slow}
            exp_annotations:
              summary: "Delivery from t to slow is 20m 0s behind. The topic's page in the console has the cause."
              runbook: docs/sns.md#keep-undeliverable-messages
      - {alertname: SqsgatePublicationsUndelivered, eval_time: 5m, exp_alerts: []}
      - alertname: SqsgatePublicationsUndelivered
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, sns_topic: t, queue: gone, outcome: dropped}
            exp_annotations:
              summary: "gone is missing, rejects or is too slow for messages from t (dropped). The log has the cause."
              runbook: docs/sns.md#keep-undeliverable-messages

  - name: a counter that starts above zero fires once, and not again after a gap in the scrapes
    interval: 1m
    input_series:
      - {series: 'sqsgate_subscription_messages_total{sns_topic="t",queue="gone",outcome="dropped"}', values: _x5 20x20 _x10 20x30}
      - {series: 'sqsgate_subscription_messages_total{sns_topic="t",queue="gone",outcome="expired"}', values: _x5 0x60}
      - {series: 'sqsgate_deadletter_unmovable_total', values: _x5 3x60}
    alert_rule_test:
      - {alertname: SqsgatePublicationsUndelivered, eval_time: 4m, exp_alerts: []}
      - alertname: SqsgatePublicationsUndelivered
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, sns_topic: t, queue: gone, outcome: dropped}
            exp_annotations:
              summary: "gone is missing, rejects or is too slow for messages from t (dropped). The log has the cause."
              runbook: docs/sns.md#keep-undeliverable-messages
      - {alertname: SqsgatePublicationsUndelivered, eval_time: 21m, exp_alerts: []}
      - {alertname: SqsgatePublicationsUndelivered, eval_time: 49m, exp_alerts: []}
      - alertname: SqsgateDeadLettersNotMoved
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A dead-letter queue is missing or rejects messages. The log names it."
              runbook: docs/troubleshooting.md#messages-do-not-arrive-or-do-not-move
      - {alertname: SqsgateDeadLettersNotMoved, eval_time: 21m, exp_alerts: []}

  - name: only enforced denials of deliveries fire
    interval: 1m
    input_series:
      - {series: 'sqsgate_policy_decisions_total{job="a",mode="enforce",kind="delivery",effect="deny"}', values: _x2 4x30}
      - {series: 'sqsgate_policy_decisions_total{job="b",mode="audit",kind="delivery",effect="deny"}', values: 0+1x30}
      - {series: 'sqsgate_policy_decisions_total{job="c",mode="enforce",kind="request",effect="deny"}', values: 0+1x30}
    alert_rule_test:
      - alertname: SqsgateDeliveriesDenied
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, job: a}
            exp_annotations:
              summary: "A queue's policy denies deliveries from an SNS topic. SqsgatePublicationsUndelivered names the queue."
              runbook: docs/sns.md#allow-the-delivery
      - {alertname: SqsgateDeliveriesDenied, eval_time: 20m, exp_alerts: []}

  - name: queues and subscriptions without metrics fire
    interval: 1m
    input_series:
      - {series: 'sqsgate_queue_depth_omitted{instance="gw"}', values: 0 1009x20}
      - {series: 'sqsgate_queue_depth_unknown{instance="gw"}', values: 0 2x20}
      - {series: 'sqsgate_subscription_omitted{instance="gw"}', values: 0 7x20}
    alert_rule_test:
      - {alertname: SqsgateQueuesOmitted, eval_time: 15m, exp_alerts: []}
      - alertname: SqsgateQueuesOmitted
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, instance: gw}
            exp_annotations:
              summary: "gw omits 1009 queues from its metrics, so their alerts can be late or missing. Raise metrics.max_queues or set metrics.queues."
              runbook: docs/monitoring.md#with-many-queues
      - {alertname: SqsgateQueueDepthUnknown, eval_time: 15m, exp_alerts: []}
      - alertname: SqsgateQueueDepthUnknown
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, instance: gw}
            exp_annotations:
              summary: "gw cannot count the messages of 2 queues, so their alerts cannot fire. The log has the cause."
              runbook: docs/troubleshooting.md#the-gateway-cannot-use-the-cluster
      - {alertname: SqsgateSubscriptionsOmitted, eval_time: 15m, exp_alerts: []}
      - alertname: SqsgateSubscriptionsOmitted
        eval_time: 16m
        exp_alerts:
          - exp_labels: {severity: warning, instance: gw}
            exp_annotations:
              summary: "gw omits 7 subscriptions from its metrics, so their alerts cannot fire. The console shows their state."
              runbook: docs/metrics.md#sns-subscriptions

  - name: only dead-letter queues with messages fire
    interval: 1m
    input_series:
      - {series: 'sqsgate_queue_messages{queue="dead",state="visible"}', values: 0 3x10}
      - {series: 'sqsgate_queue_messages{queue="empty",state="visible"}', values: 0x10}
      - {series: 'sqsgate_queue_messages{queue="orders",state="visible"}', values: 50x10}
      - {series: 'sqsgate_queue_info{queue="dead",dead_letter="true"}', values: 1x10}
      - {series: 'sqsgate_queue_info{queue="empty",dead_letter="true"}', values: 1x10}
      - {series: 'sqsgate_queue_info{queue="orders",dead_letter="false"}', values: 1x10}
      - {series: 'sqsgate_deadletter_unmovable_total', values: 0x5 1x5}
    alert_rule_test:
      - {alertname: SqsgateDeadLetters, eval_time: 5m, exp_alerts: []}
      - alertname: SqsgateDeadLetters
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, queue: dead}
            exp_annotations:
              summary: "The dead-letter queue dead holds 3 messages."
              runbook: docs/runbooks.md#a-poison-message
      - {alertname: SqsgateDeadLettersNotMoved, eval_time: 5m, exp_alerts: []}
      - alertname: SqsgateDeadLettersNotMoved
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning}
            exp_annotations:
              summary: "A dead-letter queue is missing or rejects messages. The log names it."
              runbook: docs/troubleshooting.md#messages-do-not-arrive-or-do-not-move

  - name: a dead letter that is held in flight fires, and counts once with two gateways
    interval: 1m
    input_series:
      - {series: 'sqsgate_queue_messages{instance="a",queue="dead",state="visible"}', values: 0x10}
      - {series: 'sqsgate_queue_messages{instance="a",queue="dead",state="in_flight"}', values: 1x10}
      - {series: 'sqsgate_queue_messages{instance="b",queue="dead",state="in_flight"}', values: 1x10}
      - {series: 'sqsgate_queue_info{queue="dead",dead_letter="true"}', values: 1x10}
    alert_rule_test:
      - alertname: SqsgateDeadLetters
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, queue: dead}
            exp_annotations:
              summary: "The dead-letter queue dead holds 1 messages."
              runbook: docs/runbooks.md#a-poison-message

  - name: a missing dead-letter queue names its source until it exists again, but recreating one does not fire
    interval: 1m
    input_series:
      - {series: 'sqsgate_queue_redrive_ignored{queue="jobs"}', values: 1x9 stale}
      - {series: 'sqsgate_queue_redrive_ignored{queue="recreated"}', values: 1x2 stale}
    alert_rule_test:
      - {alertname: SqsgateDeadLettersNotMoved, eval_time: 4m, exp_alerts: []}
      - alertname: SqsgateDeadLettersNotMoved
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, queue: jobs}
            exp_annotations:
              summary: 'The dead-letter queue of jobs is missing or unusable, so failing messages are not moved. "sqsgate queues jobs" shows the cause.'
              runbook: docs/troubleshooting.md#messages-do-not-arrive-or-do-not-move
      - {alertname: SqsgateDeadLettersNotMoved, eval_time: 12m, exp_alerts: []}

  - name: lasting throttling fires, a burst does not
    interval: 1m
    input_series:
      - {series: 'sqsgate_partition_throttled_sends_total{cause="fifo_rate"}', values: 0+60x15}
      - {series: 'sqsgate_partition_throttled_sends_total{cause="backlog"}', values: 0 500x15}
    alert_rule_test:
      - {alertname: SqsgateThrottling, eval_time: 10m, exp_alerts: []}
      - alertname: SqsgateThrottling
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, cause: fifo_rate}
            exp_annotations:
              summary: "Sends are being throttled (fifo_rate). The dashboard shows the topics."
              runbook: docs/troubleshooting.md#throttling

  - name: partly throttled batches fire once as throttling, and not as server errors
    interval: 1m
    input_series:
      - {series: 'sqsgate_gateway_requests_total{job="a",code="PartlyThrottled"}', values: 0+60x15}
      - {series: 'sqsgate_gateway_requests_total{job="b",code="PartlyThrottled"}', values: 0+60x15}
      - {series: 'sqsgate_partition_throttled_sends_total{job="b",cause="fifo_rate"}', values: 0+60x15}
      - {series: 'sqsgate_partition_throttled_messages_total{job="b",topic="/local/clicks.fifo",partition="0"}', values: 0+50x15}
      - {series: 'sqsgate_partition_throttled_messages_total{job="b",topic="/local/other.fifo",partition="0"}', values: 0+10x15}
    alert_rule_test:
      - {alertname: SqsgateServerErrors, eval_time: 11m, exp_alerts: []}
      - alertname: SqsgateThrottling
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, job: a, cause: partly_throttled}
            exp_annotations:
              summary: "Sends are being throttled (partly_throttled). The dashboard shows the topics."
              runbook: docs/troubleshooting.md#throttling
          - exp_labels: {severity: warning, job: b, cause: fifo_rate}
            exp_annotations:
              summary: "Sends are being throttled (fifo_rate). /local/clicks.fifo has the most rejections. The dashboard shows the topics."
              runbook: docs/troubleshooting.md#throttling

  - name: a lasting lack of memory for deduplication IDs fires
    interval: 1m
    input_series:
      - {series: 'sqsgate_consumer_deduplication_throttled_total{instance="1"}', values: 0+100x15}
      - {series: 'sqsgate_consumer_deduplication_throttled_total{instance="2"}', values: 0 500x15}
    alert_rule_test:
      - alertname: SqsgateDeduplicationBudget
        eval_time: 12m
        exp_alerts:
          - exp_labels: {severity: warning, instance: "1"}
            exp_annotations:
              summary: "1 throttles FIFO sends for lack of memory. Raise limits.deduplication_bytes."
              runbook: docs/limits.md#deduplication-ids

  - name: server errors fire, client errors do not
    interval: 1m
    input_series:
      - {series: 'sqsgate_gateway_requests_total{job="a",code="OK"}', values: 0+900x15}
      - {series: 'sqsgate_gateway_requests_total{job="a",code="ServiceUnavailable"}', values: 0+60x15}
      - {series: 'sqsgate_gateway_requests_total{job="a",code="InternalError"}', values: 0+40x15}
      - {series: 'sqsgate_gateway_requests_total{job="b",code="OK"}', values: 0+900x15}
      - {series: 'sqsgate_gateway_requests_total{job="b",code="InternalError"}', values: 0+1x15}
      - {series: 'sqsgate_gateway_requests_total{job="b",code="InvalidParameterValue"}', values: 0+900x15}
    alert_rule_test:
      - {alertname: SqsgateServerErrors, eval_time: 10m, exp_alerts: []}
      - alertname: SqsgateServerErrors
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, job: a}
            exp_annotations:
              summary: "10% of requests fail with a server error."
              runbook: docs/troubleshooting.md#serviceunavailable

  - name: a disk fires well before it is full, but not for a steady backlog or with 10 GiB left
    interval: 1m
    input_series:
      - {series: 'sqsgate_topicd_disk_size_bytes{instance="low"}', values: 10737418240x40}
      - {series: 'sqsgate_topicd_disk_available_bytes{instance="low"}', values: 1073741824x40}
      - {series: 'sqsgate_topicd_disk_size_bytes{instance="filling"}', values: 10000000000x40}
      - {series: 'sqsgate_topicd_disk_available_bytes{instance="filling"}', values: 6000000000-50000000x40}
      - {series: 'sqsgate_topicd_disk_size_bytes{instance="large"}', values: 1000000000000x40}
      - {series: 'sqsgate_topicd_disk_available_bytes{instance="large"}', values: 50000000000x40}
    alert_rule_test:
      - {alertname: SqsgateDiskLow, eval_time: 4m, exp_alerts: []}
      - alertname: SqsgateDiskLow
        eval_time: 5m
        exp_alerts:
          - exp_labels: {severity: warning, instance: low}
            exp_annotations:
              summary: "low has room for only 1GiB of further messages. Drain the backlog or grow the disk."
              runbook: docs/operations.md#size-the-disk
      - {alertname: SqsgateDiskFilling, eval_time: 30m, exp_alerts: []}
      - alertname: SqsgateDiskFilling
        eval_time: 31m
        exp_alerts:
          - exp_labels: {severity: warning, instance: filling}
            exp_annotations:
              summary: "At the current rate, the disk of filling will be full within four hours."
              runbook: docs/operations.md#size-the-disk

  - name: failures of one gateway
    interval: 1m
    input_series:
      - {series: 'up{job="sqsgate-admin",instance="gw"}', values: 1 0x10}
      - {series: 'up{job="other"}', values: 0x10}
      - {series: 'sqsgate_gateway_queues_unserved{instance="gw"}', values: 0 2x10}
      - {series: 'sqsgate_consumer_partitions_unserved{instance="gw"}', values: 0 4x10}
      - {series: 'sqsgate_catalog_ready{instance="gw"}', values: 1 0x10}
      - {series: 'sqsgate_topicd_store_disk_full{instance="gw"}', values: 0 1x10}
      - {series: 'sqsgate_file_failing{instance="gw",file="sqs-tls-cert"}', values: 0 1x10}
      - {series: 'sqsgate_tls_certificate_expiry_timestamp_seconds{instance="gw",port="sqs"}', values: 604800x15}
    alert_rule_test:
      - {alertname: SqsgateDown, eval_time: 2m, exp_alerts: []}
      - alertname: SqsgateDown
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw, job: sqsgate-admin}
            exp_annotations:
              summary: "gw cannot be scraped."
              runbook: docs/troubleshooting.md#the-process-exits
      - {alertname: SqsgateQueuesUnserved, eval_time: 5m, exp_alerts: []}
      - alertname: SqsgateQueuesUnserved
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw}
            exp_annotations:
              summary: "gw cannot serve 2 queues. /queuez on its admin port lists the causes."
              runbook: docs/troubleshooting.md#serviceunavailable
      - {alertname: SqsgatePartitionsUnserved, eval_time: 5m, exp_alerts: []}
      - alertname: SqsgatePartitionsUnserved
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw}
            exp_annotations:
              summary: "gw cannot serve 4 partitions. /queuez on its admin port lists the causes."
              runbook: docs/troubleshooting.md#serviceunavailable
      - {alertname: SqsgateCatalogUnavailable, eval_time: 2m, exp_alerts: []}
      - alertname: SqsgateCatalogUnavailable
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw}
            exp_annotations:
              summary: "gw cannot read the queue catalog. /queuez on its admin port has the cause."
              runbook: docs/troubleshooting.md#the-gateway-cannot-use-the-cluster
      - {alertname: SqsgateDiskFull, eval_time: 1m, exp_alerts: []}
      - alertname: SqsgateDiskFull
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw}
            exp_annotations:
              summary: "gw rejects messages because its disk is full."
              runbook: docs/operations.md#a-full-disk
      - {alertname: SqsgateFileFailing, eval_time: 5m, exp_alerts: []}
      - alertname: SqsgateFileFailing
        eval_time: 6m
        exp_alerts:
          - exp_labels: {severity: warning, instance: gw, file: sqs-tls-cert}
            exp_annotations:
              summary: "gw cannot use the file of --sqs-tls-cert. The log has the cause."
              runbook: docs/security.md#renew-a-certificate
      - {alertname: SqsgateCertificateExpiring, eval_time: 10m, exp_alerts: []}
      - alertname: SqsgateCertificateExpiring
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, instance: gw, port: sqs}
            exp_annotations:
              summary: "The certificate of the sqs port of gw expires within a week."
              runbook: docs/security.md#renew-a-certificate

  - name: a full database fires until it has room, although the load balancer has stopped the requests
    interval: 1m
    input_series:
      - {series: 'sqsgate_readiness_failing{instance="gw",check="database"}', values: 0 1x59 0x5}
      - {series: 'sqsgate_readiness_failing{instance="gw",check="connection"}', values: 0x65}
      - {series: 'sqsgate_gateway_queues_unserved{instance="gw"}', values: 0 1 1 0x62}
      - {series: 'sqsgate_gateway_requests_total{instance="gw",code="ServiceUnavailable"}', values: 0 9x64}
    alert_rule_test:
      - {alertname: SqsgateNotReady, eval_time: 2m, exp_alerts: []}
      - alertname: SqsgateNotReady
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw, check: database}
            exp_annotations:
              summary: "gw fails its readiness check database. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health
      - alertname: SqsgateNotReady
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw, check: database}
            exp_annotations:
              summary: "gw fails its readiness check database. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health
      - {alertname: SqsgateNotReady, eval_time: 61m, exp_alerts: []}

  - name: a gateway that was never ready fires, also across a failed scrape
    interval: 1m
    input_series:
      - {series: 'sqsgate_readiness_failing{instance="gw",check="gateways"}', values: 1x9 stale 1x10}
      - {series: 'up{instance="gw"}', values: 1x9 0 1x10}
    alert_rule_test:
      - {alertname: SqsgateNotReady, eval_time: 1m, exp_alerts: []}
      - alertname: SqsgateNotReady
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw, check: gateways}
            exp_annotations:
              summary: "gw fails its readiness check gateways. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health
      - alertname: SqsgateNotReady
        eval_time: 10m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw, check: gateways}
            exp_annotations:
              summary: "gw fails its readiness check gateways. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health
      - alertname: SqsgateNotReady
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw, check: gateways}
            exp_annotations:
              summary: "gw fails its readiness check gateways. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health

  - name: a lost cluster, lost rights, missing declarations, overload and a hung disk fire
    interval: 1m
    input_series:
      - {series: 'sqsgate_readiness_failing{instance="gw",check="catalog"}', values: 0 1x30}
      - {series: 'sqsgate_readiness_failing{instance="gw",check="connection"}', values: 0 1x30}
      - {series: 'sqsgate_readiness_failing{instance="gw",check="declarations"}', values: 0 1x30}
      - {series: 'sqsgate_readiness_failing{instance="gw",check="edge"}', values: 0 1x30}
      - {series: 'sqsgate_readiness_failing{instance="gw",check="store"}', values: 0 1x30}
    alert_rule_test:
      - alertname: SqsgateNotReady
        eval_time: 30m
        exp_alerts:
          - exp_labels: {severity: critical, instance: gw, check: catalog}
            exp_annotations:
              summary: "gw fails its readiness check catalog. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health
          - exp_labels: {severity: critical, instance: gw, check: connection}
            exp_annotations:
              summary: "gw fails its readiness check connection. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health
          - exp_labels: {severity: critical, instance: gw, check: declarations}
            exp_annotations:
              summary: "gw fails its readiness check declarations. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health
          - exp_labels: {severity: critical, instance: gw, check: edge}
            exp_annotations:
              summary: "gw fails its readiness check edge. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health
          - exp_labels: {severity: critical, instance: gw, check: store}
            exp_annotations:
              summary: "gw fails its readiness check store. /readyz on its admin port or the log has the cause."
              runbook: docs/monitoring.md#health

  - name: a rolling restart fires nothing, whether a gateway keeps its address or is replaced
    interval: 1m
    input_series:
      - {series: 'sqsgate_readiness_failing{job="sqsgate",instance="kept",check="edge"}', values: 0 1 stale 0x5}
      - {series: 'sqsgate_readiness_failing{job="sqsgate",instance="kept",check="gateways"}', values: 0 0 stale 1 0x4}
      - {series: 'up{job="sqsgate",instance="kept"}', values: 1 1 0 1x5}
      - {series: 'sqsgate_readiness_failing{job="sqsgate",instance="old",check="edge"}', values: 0 0 0 1 stale}
      - {series: 'up{job="sqsgate",instance="old"}', values: 1x3 stale}
      - {series: 'sqsgate_readiness_failing{job="sqsgate",instance="new",check="gateways"}', values: _ _ 1 0x5}
    promql_expr_test:
      - {expr: 'max_over_time(ALERTS{alertstate="firing"}[8m])', eval_time: 8m, exp_samples: []}

  - name: a deployment without any pod fires
    interval: 1m
    input_series:
      - {series: 'up{job="sqsgate"}', values: 1 stale}
      - {series: 'up{job="other"}', values: 1x60}
    alert_rule_test:
      - {alertname: SqsgateAbsent, eval_time: 3m, exp_alerts: []}
      - alertname: SqsgateAbsent
        eval_time: 4m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Prometheus has no sqsgate to scrape."
              runbook: docs/monitoring.md#alerts-for-outages
      - alertname: SqsgateAbsent
        eval_time: 60m
        exp_alerts:
          - exp_labels: {severity: critical}
            exp_annotations:
              summary: "Prometheus has no sqsgate to scrape."
              runbook: docs/monitoring.md#alerts-for-outages

  - name: commits that stay stalled fire, a single stall does not
    interval: 1m
    input_series:
      - {series: 'sqsgate_consumer_commits_stalled_total{instance="gw"}', values: 0+1x30}
      - {series: 'sqsgate_consumer_commits_stalled_total{instance="once"}', values: 0 4x30}
    alert_rule_test:
      - {alertname: SqsgateCommitsStalled, eval_time: 10m, exp_alerts: []}
      - alertname: SqsgateCommitsStalled
        eval_time: 11m
        exp_alerts:
          - exp_labels: {severity: warning, instance: gw}
            exp_annotations:
              summary: "gw cannot commit finished messages, so their topics keep them. The log has the cause."
              runbook: docs/troubleshooting.md#the-log-says-that-commits-are-stalled
