// redis-semaphore 5.8.0 on ioredis 5.3.2: a holder that gets no replies keeps `isAcquired` true,
// and a refresh that fails in a long outage ends the process.
//
// Usage: node redis-semaphore-outage.js PORT, with a disposable Redis on 127.0.0.1:PORT.
'use strict';
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { Mutex } = require('redis-semaphore');

const port = Number(process.argv[2]);
const connect = (to) => new Redis(to, '127.0.0.1').on('error', () => {});
const options = { lockTimeout: 1000, onLockLost: () => console.log('onLockLost is called') };
let link;
let isDown = false;

const proxy = net.createServer((client) => {
  if (isDown) return client.destroy();
  link = { client, server: net.connect(port, '127.0.0.1') };
  client.pipe(link.server).pipe(client);
});

proxy.listen(0, '127.0.0.1', async () => {
  const holder = new Mutex(connect(proxy.address().port), 'job', options);
  await holder.acquire();
  link.server.unpipe();
  await new Mutex(connect(port), 'job').acquire();
  await sleep(10000);
  console.log(holder.isAcquired ? 'BUG: isAcquired is true ten leases after another client took the lock' : 'ok');

  await new Mutex(connect(proxy.address().port), 'outage', options).acquire();
  process.on('exit', (code) => console.log(code ? 'BUG: an unhandled rejection ended the process' : 'ok'));
  isDown = true;
  link.client.destroy();
  await sleep(20000);
  process.exit(0);
});
