// redlock-universal's lock for one Redis server, on ioredis.
'use strict';
const Redis = require('ioredis');
const { createLock, IoredisAdapter, LockAcquisitionError } = require('redlock-universal');
const { run, lost, versionOf } = require('locklab-adapter');

const about = { name: 'redlock-universal', version: versionOf('redlock-universal'), leases: true, concurrent: true };
let locks, lease, enter;
const holds = new Map();
const keyOf = (name, call) => `${call.holder}/${name}`;

async function explicit(lock) {
  const handle = await lock.acquire();
  let expiry = handle.acquiredAt + handle.ttl;
  return {
    check: () => Date.now() < expiry,
    async extend() {
      const start = Date.now();
      const isHeld = await lock.extend(handle, lease);
      expiry = isHeld ? start + lease : 0;
      return isHeld;
    },
    release: () => lock.release(handle),
  };
}

/** The routine of `using` runs until the release. The library extends the lock meanwhile. */
function using(lock, onLost) {
  return new Promise((granted, refused) => {
    const ended = lock.using((signal) => new Promise((leave) => {
      signal.addEventListener('abort', onLost);
      const release = () => {
        signal.removeEventListener('abort', onLost);
        leave();
        return ended.then(() => !signal.aborted);
      };
      granted({ check: () => !signal.aborted, release });
    }));
    ended.catch(refused);
  });
}

run({
  about,

  async init(settings) {
    lease = settings.lease;
    enter = settings.options.entry_point === 'using' ? using : explicit;
    Object.assign(about, enter === using ? { renews: true, notifies: true } : { extends: true });
    const client = new Redis(`redis://${settings.endpoints[0]}`).on('error', () => {});
    const adapter = new IoredisAdapter(client);
    locks = Object.fromEntries(settings.locks.map((key) => [key, createLock({ adapter, key, ttl: lease })]));
  },

  async acquire(name, wait, call) {
    // One call makes four attempts, 100 ms apart.
    for (const deadline = Date.now() + wait; ; ) {
      try {
        holds.set(keyOf(name, call), await enter(locks[name], () => lost(name, call)));
        return true;
      } catch (error) {
        if (!(error instanceof LockAcquisitionError && error.message.includes('already held'))) throw error;
        if (Date.now() >= deadline) return false;
      }
    }
  },

  check: async (name, call) => holds.get(keyOf(name, call)).check(),
  extend: async (name, call) => holds.get(keyOf(name, call)).extend(),
  release: async (name, call) => holds.get(keyOf(name, call)).release(),
});
