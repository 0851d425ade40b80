<?php

// A Symfony application for the sqsgate server at SQS_ADDRESS, such as 127.0.0.1:9324.
// Start its worker with: php console.php messenger:consume standard fifo

declare(strict_types=1);

use App\Kernel;
use Symfony\Bundle\FrameworkBundle\Console\Application;

require __DIR__ . '/autoload.php';

$application = new Application(new Kernel('prod', false));
$application->run();
