<?php

declare(strict_types=1);

namespace App;

use Symfony\Component\Messenger\Attribute\AsMessageHandler;

/** Leaves a job that fails to the transport's retry_strategy. */
#[AsMessageHandler]
final class JobHandler
{
    public function __construct(private JobRunner $runner)
    {
    }

    public function __invoke(Job $job): void
    {
        $this->runner->run($job->name);
    }
}
