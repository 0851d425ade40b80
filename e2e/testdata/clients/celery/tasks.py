"""A Celery application for the sqsgate server at SQS_ADDRESS, such as 127.0.0.1:9324.

Create the queues first, with a redrive policy, and with a visibility timeout that is
longer than any job. A job that takes longer runs again, and can become a dead letter.
Then start a worker for each queue:

    python3 -m celery --app tasks worker --concurrency 1 --queues jobs
    python3 -m celery --app tasks worker --concurrency 1 --queues jobs.fifo

To run more jobs at once, start more workers. A worker with several processes would run
the jobs of a FIFO message group at the same time. With Celery 5.5, a worker with
several processes or queues also delays its deletes until a long poll ends.
"""

import os
import time
from typing import Any

from celery import Celery, Task, bootsteps

app = Celery("tasks", broker=f"sqs://any:any@{os.environ['SQS_ADDRESS']}")
app.conf.update(
    broker_transport_options={
        "region": "us-east-1",
        "is_secure": False,
        # Celery creates a missing queue with this timeout. With its default, a failed
        # job would block its group for 30 minutes.
        "visibility_timeout": 30,
    },
    # Delete a message only after its task has succeeded. The queue's redrive policy
    # then limits the attempts.
    task_acks_late=True,
    task_acks_on_failure_or_timeout=False,
    # Receive one message at a time. A prefetched job would overtake one that fails.
    worker_prefetch_multiplier=1,
    worker_redirect_stdouts=False,
)


class FrequentWakeUps(bootsteps.StartStopStep):
    """Wakes the event loop, which otherwise idles for up to a second after a job."""

    def start(self, consumer: Any) -> None:
        consumer.timer.call_repeatedly(0.02, lambda: None)


app.steps["consumer"].add(FrequentWakeUps)


class JobError(Exception):
    """The job has failed, and should be tried again."""


def receive_count(task: Task) -> int:
    message = task.request.properties["delivery_info"]["sqs_message"]
    return int(message["Attributes"]["ApproximateReceiveCount"])


# Do not use self.retry or autoretry_for in a FIFO job. They send a new message, which
# later jobs overtake. After an exception, the message blocks its group until its
# visibility timeout expires, and is then delivered again.
@app.task(bind=True)
def run(self: Task, job: str) -> None:
    print("started", job, flush=True)
    time.sleep(0.03)  # stands for the work

    if job.endswith("poison") or (job.endswith("flaky") and receive_count(self) == 1):
        raise JobError(job)

    print("done", job, flush=True)
