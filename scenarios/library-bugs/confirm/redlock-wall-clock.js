// @sesamecare-oss/redlock 1.4.0: `expiration` is a wall-clock time, so a holder whose clock is set back
// trusts its lock beside the next holder.
//
// Usage: node redlock-wall-clock.js PORT, with a disposable Redis on 127.0.0.1:PORT, and the library
// installed under the name `redlock`.
'use strict';
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { Redlock } = require('redlock');

async function main() {
  const redlock = new Redlock([new Redis(Number(process.argv[2]), '127.0.0.1')]);
  const first = await redlock.acquire(['job'], 1000);
  const now = Date.now;
  Date.now = () => now() - 60_000;
  await sleep(1500);
  await redlock.acquire(['job'], 1000);
  const left = first.expiration - Date.now();
  console.log(left > 0 ? `BUG: a lock that has passed to another holder has ${left} ms left` : 'ok');
  process.exit(0);
}

main();
