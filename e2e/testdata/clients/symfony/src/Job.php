<?php

declare(strict_types=1);

namespace App;

/** A job for the standard queue. */
final class Job
{
    public function __construct(public string $name)
    {
    }
}
