<?php

declare(strict_types=1);

namespace App;

use Symfony\Component\Messenger\Attribute\AsMessageHandler;
use Symfony\Component\Messenger\Exception\UnrecoverableMessageHandlingException;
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
        for ($attempt = 1;; $attempt++) {
            try {
                $this->runner->run($job->name);
                return;
            } catch (Throwable $error) {
                if ($attempt === self::MAX_ATTEMPTS) {
                    // This sends the job to the failure transport. Some other exceptions override max_retries.
                    throw new UnrecoverableMessageHandlingException($error->getMessage(), previous: $error);
                }

                error_log("attempt $attempt has failed: $error");
                sleep(self::RETRY_DELAY_SECONDS);
            }
        }
    }
}
