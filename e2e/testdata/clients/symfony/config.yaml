parameters:
  server: 'sqs://any:any@%env(SQS_ADDRESS)%'

framework:
  secret: unused
  messenger:
    failure_transport: failed
    transports:
      standard:
        dsn: '%server%/jobs?sslmode=disable&region=us-east-1'
        retry_strategy:
          max_retries: 2
      fifo: '%server%/jobs.fifo?sslmode=disable&region=us-east-1'
      failed: '%server%/dead?sslmode=disable&region=us-east-1'
    routing:
      App\Job: standard
      App\OrderedJob: fifo

services:
  _defaults:
    autowire: true
    autoconfigure: true

  App\JobHandler: ~
  App\SendCommand: ~
