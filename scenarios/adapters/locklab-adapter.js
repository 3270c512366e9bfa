// The Locklab adapter kit for lock libraries in JavaScript.
//
//   const { run, Refused } = require('locklab-adapter');
//   run({
//     about: { name: 'mylock', version: '1.0', leases: true },
//     async init(settings) { ... },                // settings.endpoints, settings.lease in milliseconds
//     async acquire(lock, wait, call) { ... },     // returns nothing or { token, valid }, or throws Refused
//     async check(lock, call) { return true; },    // false: lost; undefined: unknown
//     async release(lock, call) { return true; },  // false: it was not held; undefined: unknown
//   });
//
// locklab-adapter.d.ts documents the optional methods and features. Locklab puts this module on the
// path of every adapter that it starts.
'use strict';
const fs = require('node:fs');
const path = require('node:path');
const readline = require('node:readline');

/** The lock was not granted. `definite` means that the acquire had no effect and never will. */
class Refused extends Error {
  constructor(definite, why) {
    super(why);
    this.definite = definite;
  }
}

const send = (line) => process.stdout.write(JSON.stringify(line) + '\n');

/** Reports that a lock is gone, for the holder of a call or for all holders. */
const lost = (lock, call) => send({ event: 'lost', lock, holder: call?.holder });

/** The version of an installed package, whatever it exports. */
function versionOf(name) {
  for (let directory = path.dirname(require.resolve(name)); ; directory = path.dirname(directory)) {
    const file = path.join(directory, 'package.json');
    if (fs.existsSync(file)) {
      const about = JSON.parse(fs.readFileSync(file, 'utf8'));
      if (about.name === name) return about.version;
    }
  }
}

async function respond(adapter, request, call) {
  try {
    switch (request.op) {
      case 'init':
        if (request.options?.locklab_sources) require('locklab-sources');
        delete request.options?.locklab_sources;
        await adapter.init({ ...request, lease: request.lease_ms });
        return { result: 'ready', ...adapter.about };
      case 'acquire': {
        const { token, valid } = (await adapter.acquire(request.lock, request.wait_ms, call)) || {};
        return { result: 'granted', token, valid_ms: valid === undefined ? undefined : Math.max(0, Math.floor(valid)) };
      }
      case 'check':
      case 'extend': {
        const held = await adapter[request.op](request.lock, call);
        return { result: held === undefined ? 'unknown' : held ? 'held' : 'lost' };
      }
      case 'release': {
        const held = await adapter.release(request.lock, call);
        return { result: 'released', outcome: held === undefined ? 'unknown' : held ? 'done' : 'failed' };
      }
      case 'read':
        return { result: 'value', version: await adapter.read(request.lock) };
      case 'write': {
        const version = await adapter.write(request.lock, request.based_on);
        return version === undefined ? { result: 'rejected' } : { result: 'written', version };
      }
      default:
        return { result: 'failed', why: `unknown operation \`${request.op}\`` };
    }
  } catch (error) {
    if (call.signal.aborted) return { result: 'cancelled' };
    const why = String((error && error.message) || error).slice(0, 300);
    if (error instanceof Refused) return { result: 'refused', definite: error.definite, why };
    if (request.op === 'acquire') return { result: 'refused', definite: false, why };
    if (['check', 'extend', 'read', 'write'].includes(request.op)) return { result: 'unknown', why };
    if (request.op === 'release') return { result: 'released', outcome: 'unknown', why };
    return { result: 'failed', why };
  }
}

/** Serves Locklab's requests until standard input ends. */
function run(adapter) {
  // Whatever the library prints must not be mixed with the protocol.
  console.log = console.info = console.error;
  const pending = new Map();
  const lines = readline.createInterface({ input: process.stdin });
  lines.on('line', async (line) => {
    const request = JSON.parse(line);
    const { id, holder = 1, mode = 'write', shared = false } = request;
    if (request.op === 'cancel') return pending.get(id)?.abort();
    const controller = new AbortController();
    pending.set(id, controller);
    const response = await respond(adapter, request, { holder, mode, shared, signal: controller.signal });
    pending.delete(id);
    send({ id, ...response });
  });
  lines.on('close', () => process.exit(0));
}

module.exports = { run, lost, versionOf, Refused };
