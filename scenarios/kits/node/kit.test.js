'use strict';
const assert = require('node:assert');
const { spawn } = require('node:child_process');
const { createInterface } = require('node:readline');
const { test } = require('node:test');

const ADAPTER = `require('./locklab-adapter.js').run({
  about: { name: 'test', version: '1' },
  init() {},
  acquire() {},
  check: (lock, call) => call.also.includes('L2'),
  release: (lock, call) => !call.raises,
})`;

test('a call has the other names and the error of its request', async (context) => {
  const adapter = spawn(process.execPath, ['--eval', ADAPTER], { cwd: __dirname });
  context.after(() => adapter.kill());
  const lines = createInterface(adapter.stdout)[Symbol.asyncIterator]();
  const ask = async (op, fields) => {
    adapter.stdin.write(`${JSON.stringify({ id: 1, op, lock: 'L1', ...fields })}\n`);
    return JSON.parse((await lines.next()).value);
  };
  await ask('init', { version: 1, client: 1, life: 1, locks: ['L1'], lease_ms: 1000, endpoints: [], options: {} });
  assert.equal((await ask('check', { also: ['L2'] })).result, 'held');
  assert.equal((await ask('check')).result, 'lost');
  assert.equal((await ask('release', { raises: true })).outcome, 'failed');
  assert.equal((await ask('release')).outcome, 'done');
});
