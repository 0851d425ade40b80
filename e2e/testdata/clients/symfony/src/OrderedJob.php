<?php

declare(strict_types=1);

namespace App;

/** A job for the FIFO queue. Messenger chooses the transport by the class of a message. */
final class OrderedJob
{
    public function __construct(public string $name)
    {
    }
}
