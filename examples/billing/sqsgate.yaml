queues:
  - name: billing.fifo
    attributes:
      YdbTopicRetentionSeconds: 604800 # a week, so that the ledger can catch up after the restore of a backup
      RedrivePolicy:
        deadLetterTargetArn: arn:aws:sqs:us-east-1:000000000000:billing-dlq.fifo
        maxReceiveCount: 5
  - name: billing-dlq.fifo
