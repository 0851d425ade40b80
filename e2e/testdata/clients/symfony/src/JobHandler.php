<?php

declare(strict_types=1);

namespace App;

use RuntimeException;
use Symfony\Component\Messenger\Attribute\AsMessageHandler;

#[AsMessageHandler]
final class JobHandler
{
    /** @var array<string, true> the names of the jobs that this process has tried */
    private array $tried = [];

    public function __invoke(Job|OrderedJob $job): void
    {
        echo "started {$job->name}\n";
        usleep(30_000); // stands for the work

        $isFirstAttempt = !isset($this->tried[$job->name]);
        $this->tried[$job->name] = true;
        if (str_ends_with($job->name, 'poison') || (str_ends_with($job->name, 'flaky') && $isFirstAttempt)) {
            throw new RuntimeException($job->name);
        }

        echo "done {$job->name}\n";
    }
}
