// node-redlock 5.0.0-beta.2: a waiter's grant is already expired, the release of an expired lock is
// retried as often as an acquire, and a waiter is blocked by the keys of its own earlier attempts.
//
// Usage: node node-redlock.js PORT, with a disposable Redis on 127.0.0.1:PORT.
'use strict';
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { default: Redlock } = require('redlock');

const client = new Redis(Number(process.argv[2]), '127.0.0.1');
// These waiters try for ten seconds. With `retryCount: -1`, the release would never return.
const retries = { retryCount: 100, retryDelay: 100, retryJitter: 0 };
const redlock = new Redlock([client], retries);

async function main() {
  await redlock.acquire(['job'], 2000);
  const lock = await redlock.acquire(['job'], 1000);
  const left = lock.expiration - Date.now();
  console.log(left < 0 ? `BUG: the grant expired ${-left} ms ago` : 'ok');

  await sleep(1500);
  const started = Date.now();
  await lock.release().catch(() => {});
  const took = Date.now() - started;
  console.log(took > 5000 ? `BUG: the release of an expired lock took ${took} ms` : 'ok');

  // Three databases stand for three servers, on which a former holder's keys end at different times.
  const servers = [1, 2, 3].map((db) => client.duplicate({ db }));
  await Promise.all(servers.map((server, nth) => server.set('job', 'former', 'PX', 300 + 600 * nth)));
  const result = await new Redlock(servers, retries).acquire(['job'], 2000).catch(() => null);
  console.log(result ? 'ok' : 'BUG: the only client was not granted the lock in ten seconds');
  process.exit(0);
}

main();
