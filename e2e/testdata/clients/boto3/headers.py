"""Receives one message, and prints the values of its attributes as JSON.

Start it with: python3 headers.py QUEUE
"""

import json
import sys

from connection import sqs

queue = sqs.get_queue_by_name(QueueName=sys.argv[1])
(message,) = queue.receive_messages(MessageAttributeNames=["All"], WaitTimeSeconds=20)
attributes = message.message_attributes
print(json.dumps({name: a["StringValue"] for name, a in attributes.items()}))
