<?php

// Loads Debian's packages. An application that uses Composer has vendor/autoload.php instead.

declare(strict_types=1);

require_once 'Composer/InstalledVersions.php'; // Symfony 6 asks it which packages exist.
require_once 'Symfony/Bundle/FrameworkBundle/autoload.php';
require_once 'Symfony/Component/Console/autoload.php';
require_once 'Symfony/Component/HttpClient/autoload.php';
require_once 'Symfony/Component/Messenger/Bridge/AmazonSqs/autoload.php';
require_once 'Symfony/Component/Yaml/autoload.php';

require_once __DIR__ . '/src/Job.php';
require_once __DIR__ . '/src/JobHandler.php';
require_once __DIR__ . '/src/JobRunner.php';
require_once __DIR__ . '/src/Kernel.php';
require_once __DIR__ . '/src/OrderedJob.php';
require_once __DIR__ . '/src/OrderedJobHandler.php';
require_once __DIR__ . '/src/SendCommand.php';
