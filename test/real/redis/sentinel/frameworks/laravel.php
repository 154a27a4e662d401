<?php
// Laravel's cache and queue. Each line of the input is an action and a name.
//
// Usage: laravel.php predis|phpredis

require 'Illuminate/autoload.php';
require_once 'Predis/Autoloader.php';
Predis\Autoloader::register();

$client = $argv[1];
$app = new Illuminate\Foundation\Application(getcwd());
$app->instance('config', new Illuminate\Config\Repository([
    'database' => ['redis' => require "./$client.php"],
    'cache' => ['prefix' => $client, 'stores' => ['redis' => ['driver' => 'redis', 'connection' => 'cache']]],
    'queue' => ['connections' => ['redis' => ['driver' => 'redis', 'connection' => 'default', 'queue' => $client]]],
]));
$app->register(Illuminate\Redis\RedisServiceProvider::class);
$app->register(Illuminate\Cache\CacheServiceProvider::class);
$app->register(Illuminate\Queue\QueueServiceProvider::class);
$cache = $app['cache']->store('redis');
$queue = $app['queue']->connection('redis');

class Mail
{
    public static $sentTo;

    public function fire($job, $to)
    {
        self::$sentTo = $to;
        $job->delete();
    }
}

while ($line = trim(fgets(STDIN))) {
    [$action, $name] = explode(' ', $line);
    $isDone = match ($action) {
        'store' => $cache->put($name, [$name], 3600),
        'find' => $cache->get($name) === [$name],
        'clear' => $cache->flush() && $cache->missing($name),
        'push' => $queue->push(Mail::class, $name),
        'work' => $queue->pop()->fire() ?? Mail::$sentTo === $name,
    };
    if (!$isDone) exit("failed: $line\n");
    echo "done $line\n";
}
