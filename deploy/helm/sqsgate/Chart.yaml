apiVersion: v2
name: sqsgate
description: The Amazon SQS API on top of YDB topics
type: application
version: 0.24.0-dev
appVersion: 0.24.0-dev
kubeVersion: ">=1.23.0-0"
