// dynamodb-lock-client 0.7.3 on aws-sdk 2.1692.0: a holder whose heartbeat gets no reply is not
// told that its lease has ended.
//
// Usage: node dynamodb-lock-client.js PORT, with a disposable DynamoDB mock on 127.0.0.1:PORT.
'use strict';
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');
const { promisify } = require('node:util');
const DynamoDB = require('aws-sdk/clients/dynamodb');
const { FailOpen } = require('dynamodb-lock-client');

const port = Number(process.argv[2]);
const dummy = { region: 'us-east-1', accessKeyId: 'dummy', secretAccessKey: 'dummy' };
const connect = (to) => new DynamoDB({ endpoint: `http://127.0.0.1:${to}`, ...dummy });
let isCut = false;

function acquire(to) {
  const dynamodb = new DynamoDB.DocumentClient({ service: connect(to) });
  const timing = { leaseDurationMs: 1000, heartbeatPeriodMs: 300, retryCount: 3 };
  const client = new FailOpen({ dynamodb, lockTable: 'locks', partitionKey: 'id', ...timing });
  return promisify(client.acquireLock).call(client, 'job');
}

const proxy = net.createServer((client) => {
  if (!isCut) client.pipe(net.connect(port, '127.0.0.1')).pipe(client);
});

proxy.listen(0, '127.0.0.1', async () => {
  const table = {
    TableName: 'locks',
    BillingMode: 'PAY_PER_REQUEST',
    KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
    AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
  };
  await connect(port).createTable(table).promise();
  let isTold = false;
  (await acquire(proxy.address().port)).on('error', () => (isTold = true));
  isCut = true;
  await acquire(port);
  await sleep(10000);
  console.log(isTold ? 'ok' : 'BUG: no error ten leases after another client took the lock');
  process.exit(0);
});
