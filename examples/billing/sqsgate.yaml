queues:
  - name: billing.fifo
    attributes:
      # A week lets the ledger catch up after the restore of a backup. If your database allows only a day, use 86400.
      YdbTopicRetentionSeconds: 604800
      RedrivePolicy:
        deadLetterTargetArn: arn:aws:sqs:us-east-1:000000000000:billing-dlq.fifo
        maxReceiveCount: 5
  - name: billing-dlq.fifo
