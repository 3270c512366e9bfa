// dynamodb-lock-client's FailOpen lock, with heartbeats.
'use strict';
const { promisify } = require('node:util');
const DynamoDB = require('aws-sdk/clients/dynamodb');
const { FailOpen } = require('dynamodb-lock-client');
const { run, lost, within, versionOf } = require('locklab-adapter');

let dynamodb, lease;
const holds = new Map();
const keyOf = (name, call) => `${call.holder}/${name}`;
const release = (lock) => promisify(lock.release).call(lock);

run({
  about: {
    name: 'dynamodb-lock-client',
    version: versionOf('dynamodb-lock-client'),
    leases: true,
    renews: true,
    tokens: true,
    notifies: true,
    concurrent: true,
  },

  async init(settings) {
    lease = settings.lease;
    const endpoint = `http://${settings.endpoints[0]}`;
    const service = new DynamoDB({ endpoint, region: 'us-east-1', accessKeyId: 'dummy', secretAccessKey: 'dummy' });
    dynamodb = new DynamoDB.DocumentClient({ service });
    const table = {
      TableName: 'locks',
      BillingMode: 'PAY_PER_REQUEST',
      KeySchema: [{ AttributeName: 'id', KeyType: 'HASH' }],
      AttributeDefinitions: [{ AttributeName: 'id', AttributeType: 'S' }],
    };
    try {
      await service.createTable(table).promise();
    } catch (error) {
      if (error.code !== 'ResourceInUseException') throw error;
    }
  },

  async acquire(name, wait, call) {
    // Each attempt on a held lock takes one lease.
    const timing = { leaseDurationMs: lease, heartbeatPeriodMs: Math.floor(lease / 3), retryCount: Math.ceil(wait / lease) };
    const client = new FailOpen({ dynamodb, lockTable: 'locks', partitionKey: 'id', ...timing });
    const hold = { isHeld: false };
    const attempt = async () => {
      try {
        const lock = await promisify(client.acquireLock).call(client, name);
        // A heartbeat failed, and no more are sent.
        return lock.on('error', () => {
          if (hold.isHeld) lost(name, call);
          hold.isHeld = false;
        });
      } catch (error) {
        if (error.code === 'FailedToAcquireLock') return false;
        throw error;
      }
    };
    hold.lock = await within(wait, attempt, release);
    if (!hold.lock) return false;
    hold.isHeld = true;
    holds.set(keyOf(name, call), hold);
    return { token: hold.lock.fencingToken };
  },

  async check(name, call) {
    return holds.get(keyOf(name, call)).isHeld;
  },

  async release(name, call) {
    const hold = holds.get(keyOf(name, call));
    const wasHeld = hold.isHeld;
    hold.isHeld = false;
    await release(hold.lock);
    return wasHeld || undefined;
  },
});
