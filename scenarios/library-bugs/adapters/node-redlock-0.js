// node-redlock 0.x, with callbacks, on node-redis 3.
'use strict';
const { once } = require('node:events');
const { promisify } = require('node:util');
const redis = require('redis');
const Redlock = require('redlock');
const { run, versionOf } = require('locklab-adapter');

let clients, lease;
const holds = new Map();
const keyOf = (name, call) => `${call.holder}/${name}`;
// The first releases take the options before the clients.
const create = (options) => (Redlock.length === 1 ? new Redlock(options, ...clients) : new Redlock(clients, options));

run({
  about: { name: 'node-redlock', version: versionOf('redlock'), leases: true, extends: true, concurrent: true },

  async init(settings) {
    lease = settings.lease;
    const options = { enable_offline_queue: false, retry_strategy: () => 100 };
    clients = settings.endpoints.map((it) => redis.createClient(`redis://${it}`, options).on('error', () => {}));
    await Promise.all(clients.map((client) => once(client, 'ready')));
  },

  async acquire(name, wait, call) {
    const retryDelay = 100;
    const redlock = create({ retryDelay, retryCount: Math.max(1, Math.floor(wait / retryDelay)) });
    // A failed attempt can leave votes, so no error is a definite refusal.
    const lock = await promisify(redlock.lock).call(redlock, name, lease);
    holds.set(keyOf(name, call), lock);
    return { valid: lock.expiration - Date.now() };
  },

  async check(name, call) {
    return Date.now() < holds.get(keyOf(name, call)).expiration;
  },

  async extend(name, call) {
    const lock = holds.get(keyOf(name, call));
    try {
      holds.set(keyOf(name, call), await promisify(lock.extend).call(lock, lease));
      return true;
    } catch {
      // A failed extension unlocks the servers.
      lock.expiration = 0;
      return false;
    }
  },

  async release(name, call) {
    const lock = holds.get(keyOf(name, call));
    const wasValid = Date.now() < lock.expiration;
    await promisify(lock.unlock).call(lock);
    // `unlock` does not report what the servers did.
    return wasValid ? undefined : false;
  },
});
