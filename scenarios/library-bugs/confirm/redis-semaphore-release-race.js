// redis-semaphore 5.5.0: a refresh that loses a race with the release reports a lost lock.
//
// Usage: node redis-semaphore-release-race.js PORT, with a disposable Redis on 127.0.0.1:PORT.
'use strict';
const Redis = require('ioredis');
const { Mutex } = require('redis-semaphore');
const { setTimeout: sleep } = require('node:timers/promises');

async function main() {
  const client = new Redis(Number(process.argv[2]), '127.0.0.1');
  // With only the release script cached, the first refresh needs a second round trip.
  await client.script('FLUSH');
  const first = new Mutex(client, 'first');
  await first.acquire();
  await first.release();

  let isLost = false;
  const mutex = new Mutex(client, 'race', { refreshInterval: 500, onLockLost: () => (isLost = true) });
  await mutex.acquire();
  await sleep(500);
  await mutex.release();
  await sleep(500);
  console.log(isLost ? 'BUG: a released lock was reported as lost' : 'ok');
  client.disconnect();
}

main();
