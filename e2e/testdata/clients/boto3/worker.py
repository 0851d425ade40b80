"""Runs the jobs of one queue. Start it with: python3 worker.py QUEUE"""

import logging
import sys
import time
from typing import Any

from connection import sqs


class JobError(Exception):
    """The job has failed, and should be tried again."""


def run(job: str, attempt: int) -> None:
    print("started", job, flush=True)
    time.sleep(0.03)  # stands for the work

    if job.endswith("poison") or (job.endswith("flaky") and attempt == 1):
        raise JobError(job)

    print("done", job, flush=True)


def handle(message: Any) -> bool:
    """Runs a message's job, and reports whether it has succeeded."""
    attempt = int(message.attributes["ApproximateReceiveCount"])
    try:
        run(message.body, attempt)
    except JobError:
        logging.exception("attempt %d has failed", attempt)
        return False

    return True


def work(queue_name: str) -> None:
    queue = sqs.get_queue_by_name(QueueName=queue_name)

    while True:
        messages = queue.receive_messages(
            AttributeNames=["ApproximateReceiveCount", "MessageGroupId"],
            MaxNumberOfMessages=10,
            WaitTimeSeconds=20,
        )

        # The later messages of a group must not overtake one that has failed.
        failed_groups = set()
        for message in messages:
            group = message.attributes.get("MessageGroupId", message.message_id)
            if group not in failed_groups and handle(message):
                message.delete()
            else:
                # Retry in a second. The queue's redrive policy limits the attempts.
                failed_groups.add(group)
                message.change_visibility(VisibilityTimeout=1)


if __name__ == "__main__":
    work(sys.argv[1])
