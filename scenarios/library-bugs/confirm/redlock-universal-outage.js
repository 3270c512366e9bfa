// redlock-universal 0.8.5: `using` has no timer for the end of the lease. If an extension gets no reply,
// the routine is aborted only by the request's timeout of five seconds.
//
// Usage: node redlock-universal-outage.js PORT, with a disposable Redis on 127.0.0.1:PORT.
'use strict';
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { createLock, IoredisAdapter } = require('redlock-universal');

const LEASE = 2000;
const port = Number(process.argv[2]);

/** @param {number} to The port of the server or of its proxy. */
function connect(to) {
  const adapter = new IoredisAdapter(new Redis(to, '127.0.0.1'));
  return createLock({ adapter, key: 'job', ttl: LEASE });
}

/** @type {net.Socket} */
let holder;
const proxy = net.createServer((client) => {
  holder = client;
  client.pipe(net.connect(port, '127.0.0.1')).pipe(client);
});

proxy.listen(0, '127.0.0.1', () =>
  connect(/** @type {net.AddressInfo} */ (proxy.address()).port).using(async (signal) => {
    holder.unpipe();
    await sleep(1.1 * LEASE);
    await connect(port).acquire();
    await sleep(LEASE);
    console.log(signal.aborted ? 'ok' : 'BUG: the routine still runs one lease after another client took the lock');
    process.exit(0);
  }),
);
