// redlock-universal's `LockManager`, which can acquire several locks in one call.
'use strict';
const Redis = require('ioredis');
const { run } = require('locklab-adapter');
const { LockManager, IoredisAdapter, LockAcquisitionError } = require('redlock-universal');

const DELAY = 50;
let node, lease;
const holds = new Map();

run({
  about: { name: 'redlock-universal', version: '0.7.6', leases: true },

  init(settings) {
    const redis = new Redis(`redis://${settings.endpoints[0]}`);
    redis.on('error', () => {});
    node = new IoredisAdapter(redis);
    lease = settings.lease;
  },

  async acquire(lock, wait, call) {
    const manager = new LockManager({ nodes: [node], defaultTTL: lease, defaultRetryDelay: DELAY, defaultRetryAttempts: Math.ceil(wait / DELAY) });
    try {
      const handles = call.also?.length ? await manager.acquireBatch([lock, ...call.also]) : [await manager.acquireLock(lock)];
      holds.set(lock, { manager, handles });
      return true;
    } catch (error) {
      if (error instanceof LockAcquisitionError && /already/.test(error.message)) return false;
      throw error;
    }
  },

  async release(lock) {
    const { manager, handles } = holds.get(lock);
    return handles.length > 1 ? (await manager.releaseBatch(handles)).every(Boolean) : manager.releaseLock(handles[0]);
  },
});
