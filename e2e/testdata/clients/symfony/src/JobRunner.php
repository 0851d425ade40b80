<?php

declare(strict_types=1);

namespace App;

use RuntimeException;
use Symfony\Component\Messenger\Exception\RecoverableMessageHandlingException;

/** Stands for the application's work, which can fail. */
final class JobRunner
{
    /** @var array<string, true> the names of the jobs that this process has tried */
    private array $tried = [];

    public function run(string $name): void
    {
        echo "started $name\n";
        usleep(30_000);

        if (str_ends_with($name, 'recoverable-poison')) {
            throw new RecoverableMessageHandlingException($name);
        }

        $isFirstAttempt = !isset($this->tried[$name]);
        $this->tried[$name] = true;
        if (str_ends_with($name, 'poison') || (str_ends_with($name, 'flaky') && $isFirstAttempt)) {
            throw new RuntimeException($name);
        }

        echo "done $name\n";
    }
}
