// node-consul's lock, which renews its session in the background.
'use strict';
const Consul = require('consul');
const { run, lost, versionOf } = require('locklab-adapter');

let consul, session;
const holds = new Map();
const keyOf = (name, call) => `${call.holder}/${name}`;

run({
  about: { name: 'node-consul', version: versionOf('consul'), leases: true, renews: true, notifies: true, concurrent: true },

  async init({ endpoints, lease }) {
    const [host, port] = endpoints[0].split(':');
    consul = Consul({ host, port });
    session = { ttl: `${lease / 1000}s`, lockdelay: '1s' };
  },

  async acquire(name, wait, call) {
    const lock = consul.lock({ key: `locks/${name}`, session: { ...session } });
    const hold = { lock, isHeld: false };
    lock.on('error', (error) => (hold.error = error));
    hold.ended = new Promise((resolve) => lock.once('end', resolve));
    const acquired = new Promise((resolve) => lock.once('acquire', () => resolve(true)));
    // Releasing a lock that is not held yet ends the attempt.
    let isLate = false;
    const timer = setTimeout(() => ((isLate = true), lock.release()), Math.max(wait, 100));
    lock.acquire();
    const isGranted = await Promise.race([acquired, hold.ended]);
    clearTimeout(timer);
    if (!isGranted || isLate) {
      await hold.ended;
      if (hold.error) throw hold.error;
      return false;
    }
    hold.isHeld = true;
    holds.set(keyOf(name, call), hold);
    hold.ended.then(() => {
      if (hold.isHeld) lost(name, call);
      hold.isHeld = false;
    });
    return true;
  },

  async check(name, call) {
    return holds.get(keyOf(name, call)).isHeld;
  },

  async release(name, call) {
    const hold = holds.get(keyOf(name, call));
    if (!hold.isHeld) return false;
    hold.isHeld = false;
    hold.lock.release();
    await hold.ended;
    if (hold.error) throw hold.error;
    return true;
  },
});
