parameters:
  server: 'sqs://any:any@%env(SQS_ADDRESS)%'

framework:
  secret: unused
  messenger:
    failure_transport: failed
    transports:
      standard:
        dsn: '%server%/jobs?sslmode=disable&region=us-east-1'
        options: &worker_options
          # A redrive policy counts receives, so a job that waits in a buffer could become a dead letter without running.
          buffer_size: 1
          # If a receive takes longer than these seconds, the worker may sleep while the message is already in flight.
          poll_timeout: 5
        retry_strategy:
          max_retries: 2
      fifo:
        dsn: '%server%/jobs.fifo?sslmode=disable&region=us-east-1'
        options: *worker_options
        retry_strategy:
          max_retries: 0 # A retry would lose the job's place in its group, so OrderedJobHandler retries instead.
      failed: '%server%/dead?sslmode=disable&region=us-east-1'
    routing:
      App\Job: standard
      App\OrderedJob: fifo

services:
  _defaults:
    autowire: true
    autoconfigure: true

  App\JobHandler: ~
  App\JobRunner: ~
  App\OrderedJobHandler: ~
  App\SendCommand: ~
