// redis-semaphore 5.8.0 and redlock-universal 0.8.5: a lease is counted from the reply, so a client that pauses
// during its acquire trusts a lock that has expired.
//
// Usage: node paused-acquire.js LIBRARY PORT, with a disposable Redis on 127.0.0.1:PORT.
'use strict';
const Redis = require('ioredis');

const LEASE = 500;
const [library, port] = process.argv.slice(2);

/** @type {Record<string, (redis: Redis) => Promise<boolean>>} Each acquires a lock, and says whether it is valid. */
const libraries = {
  async 'redis-semaphore'(redis) {
    const mutex = new (require('redis-semaphore').Mutex)(redis, 'job', { lockTimeout: LEASE });
    await mutex.acquire();
    return mutex.isAcquired;
  },
  async 'redlock-universal'(redis) {
    const { createLock, IoredisAdapter } = require('redlock-universal');
    const handle = await createLock({ adapter: new IoredisAdapter(redis), key: 'job', ttl: LEASE }).acquire();
    return Date.now() < handle.acquiredAt + handle.ttl;
  },
};

/** @returns {Promise<void>} */
async function main() {
  const redis = new Redis(Number(port), '127.0.0.1');
  await redis.ping();
  const set = redis.set.bind(redis);
  redis.set = (...words) => {
    const reply = set(...words);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2 * LEASE);
    return reply;
  };
  const isTrusted = await libraries[library](redis);
  const isFree = (await redis.keys('*job')).length === 0;
  console.log(isTrusted && isFree ? 'BUG: the holder trusts a lock that is free' : 'ok');
  process.exit(0);
}

main();
