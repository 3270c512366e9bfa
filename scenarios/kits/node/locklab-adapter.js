// The Locklab adapter kit for lock libraries in JavaScript.
//
//   const { run } = require('locklab-adapter');
//   run({
//     about: { name: 'mylock', version: '1.0', leases: true },
//     async init(settings) { ... },                // settings.endpoints, settings.lease in milliseconds
//     async acquire(lock, wait, call) { ... },     // false: not granted; { token, valid }: details
//     async check(lock, call) { return true; },    // false: lost; undefined: unknown
//     async release(lock, call) { return true; },  // false: it was not held; undefined: unknown
//   });
//
// locklab-adapter.d.ts documents the optional methods and features. Locklab puts this module on the
// path of every adapter that it starts.
'use strict';
if (parseInt(process.versions.node, 10) < 16) {
  console.error(`Locklab's kit needs Node.js 16 or later, but the adapter runs on ${process.versions.node}`);
  process.exit(1);
}
const fs = require('node:fs');
const { createRequire } = require('node:module');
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

/** The version of a package that the adapter can load, whatever it exports. */
function versionOf(name) {
  // The kit may be outside the project, so the search starts at the adapter.
  const main = require.main?.filename ?? path.resolve(process.argv[1] ?? 'adapter.js');
  const loaders = [createRequire(main), require];
  const read = (directory) => {
    const file = path.join(directory, 'package.json');
    return fs.existsSync(file) ? JSON.parse(fs.readFileSync(file, 'utf8')) : undefined;
  };
  for (const directory of loaders.flatMap((loader) => loader.resolve.paths(`${name}/package.json`))) {
    const about = read(path.join(directory, name));
    if (about) return about.version;
  }
  // The package may be the project itself, or come from a resolver such as Yarn's.
  const owner = (file) => {
    const directory = path.dirname(file);
    if (directory === file) return undefined;
    const about = read(directory);
    return about?.name === name ? about : owner(directory);
  };
  return (owner(main) ?? owner(loaders[0].resolve(name)))?.version ?? 'unknown';
}

/** The time in which `within` lets a free lock be granted, even without a wait. */
const MIN_WAIT = 100;

/** Awaits an acquire that has no timeout, and refuses after `wait`. A later grant is undone. */
function within(wait, acquire, undo) {
  return new Promise((resolve, reject) => {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      reject(new Refused(false, 'still waiting at the deadline'));
    }, Math.max(wait, MIN_WAIT));
    (async () => acquire())()
      .finally(() => clearTimeout(timer))
      .then((result) => (isLate && result !== false ? undo(result) : resolve(result)), reject)
      .catch((error) => console.error(`cannot release a late grant: ${error}`));
  });
}

/** The line that threw an error, and whether it is in the adapter or the kit. */
function originOf(error) {
  const frames = String(error?.stack).matchAll(/^ +at (?:.*? \()?(?:file:\/\/)?(\/.*):(\d+):\d+\)?$/gm);
  const [, file, line] = frames.next().value ?? [];
  const isOwn = file === __filename || (file !== undefined && file === (require.main?.filename ?? process.argv[1]));
  return { place: file ? `${path.basename(file)}:${line}` : 'an unknown line', isOwn };
}

/** The message of an error. One that indicates a bug in the adapter says so. */
function reasonOf(error) {
  const why = String((error && error.message) || error).slice(0, 300);
  const { place, isOwn } = originOf(error);
  const isBug = error instanceof TypeError || error instanceof ReferenceError;
  return isOwn && isBug ? `adapter bug at ${place}: ${why}` : why;
}

/** The calls that the library lacks, from adapter.toml. */
let lacks = [];

async function respond(adapter, request, call) {
  try {
    switch (request.op) {
      case 'init':
        if (request.options?.locklab_sources) require('locklab-sources');
        delete request.options?.locklab_sources;
        lacks = request.options?.lacks ?? [];
        await adapter.init({ ...request, lease: request.lease_ms });
        return { result: 'ready', ...adapter.about };
      case 'acquire': {
        const grant = await adapter.acquire(request.lock, request.wait_ms, call);
        if (grant !== undefined && !grant) return { result: 'refused', definite: true };
        const { token, valid } = grant ?? {};
        return { result: 'granted', token, valid_ms: valid === undefined ? undefined : Math.max(0, Math.floor(valid)) };
      }
      case 'check':
      case 'extend': {
        if (request.op === 'check' && !adapter.check && lacks.includes('check')) return { result: 'held' };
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
    const why = reasonOf(error);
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
  console.log = console.info = console.debug = console.error;
  // The last line of standard error tells whose error ended the process.
  process.on('uncaughtExceptionMonitor', (error) => {
    if (process.listenerCount('uncaughtException') > 0) return;
    const { place, isOwn } = originOf(error);
    fs.writeSync(2, `${error?.stack ?? ''}\n${isOwn ? 'adapter bug' : 'library error'} at ${place}: ${error}\n`);
    process.exit(1);
  });
  const pending = new Map();
  const lines = readline.createInterface({ input: process.stdin });
  lines.on('line', async (line) => {
    const request = JSON.parse(line);
    const { id, holder = 1, mode = 'write', shared = false, also = [], raises = false } = request;
    if (request.op === 'cancel') return pending.get(id)?.abort();
    const controller = new AbortController();
    pending.set(id, controller);
    const response = await respond(adapter, request, { holder, mode, shared, also, raises, signal: controller.signal });
    pending.delete(id);
    send({ id, ...response });
  });
  lines.on('close', () => process.exit(0));
}

module.exports = { run, lost, within, versionOf, Refused };
