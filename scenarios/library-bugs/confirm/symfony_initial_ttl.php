<?php
// Symfony Lock 5.4.53 and 7.1.1: a crash between the two scripts of an acquire leaves a TTL of 300 s.
//
// Usage: php symfony_initial_ttl.php PORT, with a disposable Redis on 127.0.0.1:PORT.
// It needs phpredis, pcntl, posix, and the library on the include path (Debian's php-symfony-lock).
require 'Symfony/Component/Lock/autoload.php';

use Symfony\Component\Lock\{Key, LockFactory, Store\RedisStore};

class CrashingStore extends RedisStore
{
    public function putOffExpiration(Key $key, float $ttl): void
    {
        posix_kill(getmypid(), SIGKILL);
    }
}

$isChild = pcntl_fork() === 0;
$redis = new Redis();
$redis->connect('127.0.0.1', (int) $argv[1]);
if ($isChild) {
    (new LockFactory(new CrashingStore($redis)))->createLock('job', 2)->acquire();
    exit;
}
pcntl_wait($status);
$ttl = $redis->ttl('job');
echo $ttl > 2 ? "BUG: a lock with a TTL of 2 s stays for $ttl s\n" : "ok\n";
