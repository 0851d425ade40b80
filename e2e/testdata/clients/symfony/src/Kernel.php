<?php

declare(strict_types=1);

namespace App;

use Symfony\Bundle\FrameworkBundle\FrameworkBundle;
use Symfony\Component\Config\Loader\LoaderInterface;
use Symfony\Component\HttpKernel\Kernel as BaseKernel;

final class Kernel extends BaseKernel
{
    public function registerBundles(): iterable
    {
        return [new FrameworkBundle()];
    }

    public function registerContainerConfiguration(LoaderInterface $loader): void
    {
        $loader->load(__DIR__ . '/../config.yaml');
    }

    public function getCacheDir(): string
    {
        return sys_get_temp_dir() . '/sqsgate-symfony/cache';
    }

    public function getLogDir(): string
    {
        return sys_get_temp_dir() . '/sqsgate-symfony/log';
    }
}
