// A small Redis lock: SET NX PX with a random value, and a release that compares the value.
'use strict';
const { randomUUID } = require('node:crypto');
const { setTimeout: sleep } = require('node:timers/promises');
const { Redis } = require('ioredis');
const { run, Refused } = require('locklab-adapter');

const RELEASE = "if redis.call('get', KEYS[1]) == ARGV[1] then return redis.call('del', KEYS[1]) end";

/** @type {Redis} */
let redis;
let lease = 0;
/** @type {Record<string, string>} */
const values = {};

run({
  about: { name: 'node-example', version: '1', leases: true },

  init(settings) {
    lease = settings.lease;
    // No retries: a repeated SET NX would report this client's own lock as busy.
    redis = new Redis(settings.endpoints[0], { commandTimeout: lease, maxRetriesPerRequest: 0 });
    redis.on('error', console.error);
  },

  async acquire(lock, wait) {
    const value = randomUUID();
    const deadline = performance.now() + wait;
    while (!(await redis.set(lock, value, 'PX', lease, 'NX'))) {
      if (performance.now() > deadline) throw new Refused(true);
      await sleep(10);
    }
    values[lock] = value;
  },

  check: async (lock) => (await redis.get(lock)) === values[lock],

  release: async (lock) => (await redis.eval(RELEASE, 1, lock, values[lock])) === 1,
});
