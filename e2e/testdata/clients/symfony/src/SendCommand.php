<?php

declare(strict_types=1);

namespace App;

use Symfony\Component\Console\Attribute\AsCommand;
use Symfony\Component\Console\Command\Command;
use Symfony\Component\Console\Input\InputInterface;
use Symfony\Component\Console\Output\OutputInterface;
use Symfony\Component\Messenger\Bridge\AmazonSqs\Transport\AmazonSqsFifoStamp;
use Symfony\Component\Messenger\MessageBusInterface;

#[AsCommand('app:send', 'Sends a job for each line "JOB [MESSAGE_GROUP]" of standard input')]
final class SendCommand extends Command
{
    public function __construct(private MessageBusInterface $bus)
    {
        parent::__construct();
    }

    protected function execute(InputInterface $input, OutputInterface $output): int
    {
        while (($line = fgets(STDIN)) !== false) {
            [$job, $group] = array_pad(explode(' ', trim($line)), 2, '');
            if ($group !== '') {
                $this->bus->dispatch(new OrderedJob($job), [new AmazonSqsFifoStamp($group, $job)]);
            } else {
                $this->bus->dispatch(new Job($job));
            }

            $output->writeln("sent $job");
        }

        return Command::SUCCESS;
    }
}
