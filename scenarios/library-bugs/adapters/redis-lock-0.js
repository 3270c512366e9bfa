// redis-lock 0.x, with callbacks, on node-redis 3.
'use strict';
const { promisify } = require('node:util');
const redis = require('redis');
const redisLock = require('redis-lock');
const { run, within, versionOf } = require('locklab-adapter');

let lock, lease;
const holds = new Map();
const keyOf = (name, call) => `${call.holder}/${name}`;
const release = async (done) => (await promisify(done)()) === 1;

run({
  about: { name: 'redis-lock', version: versionOf('redis-lock'), leases: true, concurrent: true },

  async init(settings) {
    lease = settings.lease;
    const client = redis.createClient(`redis://${settings.endpoints[0]}`, { retry_strategy: () => 100 });
    lock = redisLock(client.on('error', () => {}));
  },

  async acquire(name, wait, call) {
    const attempt = () => new Promise((granted) => lock(name, lease, granted));
    holds.set(keyOf(name, call), await within(wait, attempt, release));
    return true;
  },

  release: (name, call) => release(holds.get(keyOf(name, call))),
});
