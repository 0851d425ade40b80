parameters:
  server: 'sqs://any:any@%env(SQS_ADDRESS)%'

framework:
  secret: unused
  messenger:
    failure_transport: failed
    # Both consumed transports receive one message at a time. The redrive policy counts receives, so a job that waits in
    # the buffer could become a dead letter without running.
    transports:
      standard:
        dsn: '%server%/jobs?sslmode=disable&region=us-east-1'
        options:
          buffer_size: 1
        retry_strategy:
          max_retries: 2
      fifo:
        dsn: '%server%/jobs.fifo?sslmode=disable&region=us-east-1'
        options:
          buffer_size: 1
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
