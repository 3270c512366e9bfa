// etcd3 1.1.2: after three candidates of one client have given up, its next calls fail without any fault.
//
// Usage: node etcd3-abandoned-campaigns.js PORT, with a disposable etcd on 127.0.0.1:PORT.
'use strict';
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { Etcd3 } = require('etcd3');

const connect = () => new Etcd3({ hosts: `http://127.0.0.1:${process.argv[2]}` });

/** @type {(count: number) => Promise<void>} */
async function abandon(count) {
  const [client, name] = [connect(), `abandoned-${count}`];
  const leader = connect().election(name, 60).campaign('leader');
  await once(leader, 'elected');
  for (let round = 0; round < count; round++) {
    const candidate = client.election(name, 60).campaign('candidate');
    candidate.on('error', () => {});
    await sleep(300);
    await candidate.resign();
  }
  await leader.resign();
  await sleep(1000);
  const result = await client.get('other').string().then(() => 'ok', (error) => `BUG: ${error.message}`);
  console.log(`${count} abandoned: ${result}`);
}

abandon(1).then(() => abandon(3)).then(() => process.exit(0));
