'use strict';
const assert = require('node:assert');
const { spawnSync } = require('node:child_process');
const { existsSync, readdirSync } = require('node:fs');
const { join } = require('node:path');
const { test } = require('node:test');

/** @param {string[]} args */
function locklab(...args) {
  const result = spawnSync('locklab', args, { cwd: __dirname, encoding: 'utf8' });
  assert.ifError(result.error);
  assert.ok(result.status === 0, result.stdout + result.stderr);
}

const findings = join(__dirname, 'findings');
for (const name of existsSync(findings) ? readdirSync(findings) : []) {
  if (existsSync(join(findings, name, 'case.json'))) {
    test(`${name} is fixed`, () => locklab('replay', join(findings, name), '--adapter', '.'));
  }
}

test('the lock has no bugs', () => locklab('test', '.'));
