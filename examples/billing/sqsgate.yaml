queues:
  - name: billing.fifo
    attributes:
      RedrivePolicy:
        deadLetterTargetArn: arn:aws:sqs:us-east-1:000000000000:billing-dlq.fifo
        maxReceiveCount: 5
  - name: billing-dlq.fifo
