"""Sends a job for each line "JOB [MESSAGE_GROUP]" of standard input."""

import sys

from connection import sqs


def main() -> None:
    standard = sqs.get_queue_by_name(QueueName="jobs")
    fifo = sqs.get_queue_by_name(QueueName="jobs.fifo")

    for line in sys.stdin:
        job, _, group = line.strip().partition(" ")
        if group:
            fifo.send_message(
                MessageBody=job, MessageGroupId=group, MessageDeduplicationId=job
            )
        else:
            standard.send_message(MessageBody=job)

        print("sent", job, flush=True)


if __name__ == "__main__":
    main()
