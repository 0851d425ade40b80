"""Logs JSON events. Start it with: python3 event_worker.py QUEUE LOG_FILE

It has no code to decode or decompress a body. Several workers can share the log file.
"""

import json
import logging
import sys
import time
from typing import Any, TextIO

from botocore.exceptions import BotoCoreError, ClientError
from connection import sqs


def handle_batch(queue: Any, log: TextIO) -> None:
    messages = queue.receive_messages(
        AttributeNames=["MessageGroupId"],
        MessageAttributeNames=["All"],
        MaxNumberOfMessages=10,
        WaitTimeSeconds=5,
    )

    for message in messages:
        attributes = message.message_attributes
        line = {
            "ID": message.message_id,
            "Group": message.attributes["MessageGroupId"],
            "Number": json.loads(message.body)["number"],
            "Headers": {name: a["StringValue"] for name, a in attributes.items()},
        }
        log.write(json.dumps(line) + "\n")
        log.flush()

    if messages:
        queue.delete_messages(
            Entries=[
                {"Id": str(i), "ReceiptHandle": message.receipt_handle}
                for i, message in enumerate(messages)
            ]
        )


def work(queue_name: str, log: TextIO) -> None:
    queue = None
    while True:
        try:
            queue = queue or sqs.get_queue_by_name(QueueName=queue_name)
            handle_batch(queue, log)
        except (BotoCoreError, ClientError) as error:
            logging.warning("the gateway is unavailable: %s", error)
            time.sleep(0.5)


if __name__ == "__main__":
    with open(sys.argv[2], "a") as log_file:
        work(sys.argv[1], log_file)
