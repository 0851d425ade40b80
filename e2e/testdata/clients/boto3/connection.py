"""Connects boto3 to the sqsgate server at SQS_ADDRESS, such as 127.0.0.1:9324."""

import os

import boto3

sqs = boto3.resource(
    "sqs",
    endpoint_url=f"http://{os.environ['SQS_ADDRESS']}",
    region_name="us-east-1",
    aws_access_key_id="any",
    aws_secret_access_key="any",
)
