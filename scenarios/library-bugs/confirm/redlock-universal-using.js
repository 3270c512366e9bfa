// redlock-universal 0.8.5: `using` schedules the next extension from the reply to the last, and refuses to
// extend in the last tenth of the lease. One pause of 15% of the lease therefore aborts the routine.
//
// Usage: node redlock-universal-using.js PORT, with a disposable Redis on 127.0.0.1:PORT.
'use strict';
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { createLock, IoredisAdapter } = require('redlock-universal');

const LEASE = 2000;

/**
 * @param {number} pause How long the process stops before it reads the reply to its first extension.
 * @returns {Promise<boolean>}
 */
function isAborted(pause) {
  const adapter = new IoredisAdapter(new Redis(Number(process.argv[2]), '127.0.0.1'));
  const extend = adapter.atomicExtend.bind(adapter);
  adapter.atomicExtend = async (...words) => {
    adapter.atomicExtend = extend;
    const reply = await extend(...words);
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pause);
    return reply;
  };
  return createLock({ adapter, key: `job-${pause}`, ttl: LEASE }).using(async (signal) => {
    await sleep(3 * LEASE);
    return signal.aborted;
  });
}

/** @returns {Promise<void>} */
async function main() {
  if (await isAborted(0)) throw new Error('the routine is aborted even without a pause');
  console.log((await isAborted(0.15 * LEASE)) ? 'BUG: one short pause has ended the lock' : 'ok');
  process.exit(0);
}

main();
