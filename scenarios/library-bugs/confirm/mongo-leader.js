// mongo-leader 1.6.7: candidates that start together fail, and every leader expires after one TTL.
//
// Usage: node mongo-leader.js PORT, with a disposable MongoDB 5.0 on 127.0.0.1:PORT.
'use strict';
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');
const { MongoClient } = require('mongodb');
const { Leader } = require('mongo-leader');

async function main() {
  const clients = await Promise.all([1, 2, 3].map(() => MongoClient.connect(`mongodb://127.0.0.1:${process.argv[2]}`)));
  const database = `confirm${Date.now()}`;
  const candidate = (client, key) => new Leader(client.db(database), { key, ttl: 2000 });

  const starts = await Promise.allSettled(clients.map((client) => candidate(client, 'race').start()));
  const failed = starts.find((start) => start.reason);
  console.log(failed ? `BUG: start() failed: ${failed.reason.message}` : 'ok');

  const leader = candidate(clients[0], 'alone');
  await leader.start();
  // A new server first deletes expired documents after a minute.
  const isRevoked = await Promise.race([once(leader, 'revoked'), sleep(70000, false)]);
  console.log(isRevoked ? 'BUG: the only candidate lost its leadership without a fault' : 'ok');
  process.exit();
}

main();
