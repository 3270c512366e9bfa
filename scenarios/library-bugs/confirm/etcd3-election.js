// etcd3 1.1.2: a leader that is cut off, or whose key is deleted, still leads when the next one is elected.
// A candidate whose watch meets a compaction waits forever, without an error.
//
// Usage: node etcd3-election.js PORT, with a disposable etcd on 127.0.0.1:PORT.
'use strict';
const net = require('node:net');
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { Etcd3 } = require('etcd3');

const port = Number(process.argv[2]);
const connect = (to) => new Etcd3({ hosts: `http://127.0.0.1:${to}` });
/** @type {(data: Buffer) => Promise<unknown> | void} Runs before the proxy forwards a request. */
let intercept = () => {};

const proxy = net.createServer(async (client) => {
  const server = net.connect(port, '127.0.0.1');
  server.pipe(client);
  for await (const data of client.iterator({ destroyOnReturn: false })) {
    await intercept(data);
    server.write(data);
  }
});

/** @type {(name: string, fault: () => unknown) => Promise<void>} */
async function depose(name, fault) {
  let isTold = false;
  const leader = connect(proxy.address().port).election(name, 3).campaign('a');
  leader.on('error', () => (isTold = true));
  await once(leader, 'elected');
  await fault();
  await once(connect(port).election(name, 3).campaign('b'), 'elected');
  await sleep(100);
  console.log(isTold ? 'ok' : `BUG: two leaders after a ${name}`);
}

/** @returns {Promise<void>} */
async function compact() {
  const operator = connect(port);
  const leader = operator.election('compaction', 60).campaign('a');
  await once(leader, 'elected');
  intercept = async (data) => {
    // Only a watch request ends with `progress_notify` and a filter.
    if (!data.includes(Buffer.from('2a0100', 'hex')) && !data.includes(Buffer.from('20012800', 'hex'))) return;
    intercept = () => {};
    await leader.resign();
    await operator.kv.compact({ revision: (await operator.put('other').value('1')).header.revision });
  };
  const candidate = connect(proxy.address().port).election('compaction', 60).campaign('b');
  const ended = once(candidate, 'elected').then(() => 'ok', () => 'ok');
  const waited = sleep(10000).then(() => operator.get('other'));
  const verdict = waited.then((isCompacted) => (isCompacted ? 'BUG: no leader after a compaction' : 'no watch was seen'));
  console.log(await Promise.race([ended, verdict]));
}

proxy.listen(0, '127.0.0.1', async () => {
  await depose('deletion', () => connect(port).delete().prefix('election/deletion').exec());
  await compact();
  await depose('partition', () => (intercept = () => new Promise(() => {})));
  process.exit(0);
});
