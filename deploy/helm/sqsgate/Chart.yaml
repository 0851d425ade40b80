apiVersion: v2
name: sqsgate
description: The Amazon SQS API on top of YDB topics
type: application
version: 0.1.0
kubeVersion: ">=1.23.0-0"
