"""Sends a job for each line "JOB [MESSAGE_GROUP]" of standard input."""

import sys

from tasks import run


def main() -> None:
    for line in sys.stdin:
        job, _, group = line.strip().partition(" ")
        if group:
            run.apply_async(
                [job],
                queue="jobs.fifo",
                MessageGroupId=group,
                MessageDeduplicationId=job,
            )
        else:
            run.apply_async([job], queue="jobs")

        print("sent", job, flush=True)


if __name__ == "__main__":
    main()
