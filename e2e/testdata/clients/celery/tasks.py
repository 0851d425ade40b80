"""A Celery application for the sqsgate server at SQS_ADDRESS, such as 127.0.0.1:9324.

Start its worker with one process, because several would run the jobs of a FIFO message
group at the same time:

    python3 -m celery --app tasks worker --queues jobs,jobs.fifo --concurrency 1
"""

import os
import time

from celery import Celery, Task

app = Celery("tasks", broker=f"sqs://any:any@{os.environ['SQS_ADDRESS']}")
app.conf.update(
    broker_transport_options={"region": "us-east-1", "is_secure": False},
    # Delete a message only after its task has succeeded. The queue's redrive policy
    # then limits the attempts.
    task_acks_late=True,
    task_acks_on_failure_or_timeout=False,
    worker_redirect_stdouts=False,
)


@app.task(bind=True)
def run(self: Task, job: str) -> None:
    print("started", job, flush=True)
    time.sleep(0.03)  # stands for the work

    if job.endswith("poison"):
        raise ValueError(job)
    if job.endswith("flaky") and self.request.retries == 0:
        raise self.retry(countdown=1)

    print("done", job, flush=True)
