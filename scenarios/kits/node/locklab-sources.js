// Tells Locklab which lines of a lock library send each request, by announcing them on standard
// error before each write to a socket. Locklab asks for this in one extra run of a finding, so that
// it does not disturb the recorded run.
'use strict';

const fs = require('node:fs');
const net = require('node:net');

const MAX_FRAMES = 3;
const LOCK_NAME = /(?<![bc])lock(?!lab)|mutex|semaphore|leader|election|\blease/i;

/** The frames of the lock's code on the stack, innermost first. */
function frames() {
  const { prepareStackTrace, stackTraceLimit } = Error;
  Object.assign(Error, { prepareStackTrace: (_, sites) => sites, stackTraceLimit: 60 });
  const sites = new Error().stack;
  Object.assign(Error, { prepareStackTrace, stackTraceLimit });
  return sites.flatMap((site) => {
    const path = site.getFileName() ?? '';
    const file = path.includes('node_modules/') ? path.split('node_modules/').pop() : path.split('/').pop();
    const isOfLock = !path.startsWith('node:') && LOCK_NAME.test(`${file} ${site.getTypeName()}`);
    return isOfLock ? [`${file}:${site.getLineNumber()} in ${site.getFunctionName() ?? 'a callback'}`] : [];
  });
}

const { write } = net.Socket.prototype;
net.Socket.prototype.write = function announcedWrite(...parts) {
  // Standard output is a socket too, and has a descriptor.
  const own = this.fd === undefined ? frames().slice(0, MAX_FRAMES) : [];
  if (own.length) fs.writeSync(2, `locklab-source: ${own.join(' < ')}\n`);
  return write.apply(this, parts);
};
