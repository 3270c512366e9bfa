'use strict';
const assert = require('node:assert');
const { spawnSync } = require('node:child_process');
const { test } = require('node:test');

/** @param {string[]} args */
function locklab(...args) {
  const result = spawnSync('locklab', args, { cwd: __dirname, encoding: 'utf8' });
  assert.ifError(result.error);
  assert.ok(result.status === 0, result.stdout + result.stderr);
}

test('the adapter follows the protocol', () => locklab('adapter', 'check', '.'));

for (const scenario of ['calm', 'holder-crash']) {
  test(`promises hold in ${scenario}`, () => locklab('real', '.', '--scenario', scenario));
}
