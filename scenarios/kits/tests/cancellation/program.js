// Uses timeouts, cancellation and several holders in the Node.js kit.
'use strict';
const { setTimeout: sleep } = require('node:timers/promises');
const { run, within } = require('locklab-adapter');

let free, undo;
const freed = new Promise((resolve) => (free = resolve));
const undone = new Promise((resolve) => (undo = resolve));
const block = (lock, { signal }) => lock === 'blocks' && sleep(60000, null, { signal });

run({
  about: { name: 'fake', version: '1', cancels: true, concurrent: true },
  init() {},
  async acquire(lock, wait, call) {
    await block(lock, call);
    return within(wait, () => (lock === 'late' ? freed : lock === 'yes'), undo);
  },
  async release(lock, call) {
    await block(lock, call);
    free('the late grant');
    return (await undone) === 'the late grant';
  },
});
