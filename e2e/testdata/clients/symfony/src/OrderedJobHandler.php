<?php

declare(strict_types=1);

namespace App;

use Symfony\Component\Messenger\Attribute\AsMessageHandler;
use Throwable;

/**
 * Retries a job while its message is in flight and blocks its group. Messenger's own retry would delete the message
 * and send a new one, which later jobs overtake. All attempts together must fit into the queue's visibility timeout.
 */
#[AsMessageHandler]
final class OrderedJobHandler
{
    private const MAX_ATTEMPTS = 3;
    private const RETRY_DELAY_SECONDS = 1;

    public function __construct(private JobRunner $runner)
    {
    }

    public function __invoke(OrderedJob $job): void
    {
        for ($attempt = 1; $attempt < self::MAX_ATTEMPTS; $attempt++) {
            try {
                $this->runner->run($job->name);
                return;
            } catch (Throwable $error) {
                error_log("attempt $attempt has failed: $error");
                sleep(self::RETRY_DELAY_SECONDS);
            }
        }

        // If the last attempt fails too, Messenger moves the job to the failure transport.
        $this->runner->run($job->name);
    }
}
