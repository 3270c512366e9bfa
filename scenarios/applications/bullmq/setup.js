import { Queue } from "bullmq";

const queue = new Queue("orders", { connection: { url: process.env.REDIS_URL } });
const opts = { attempts: 10, backoff: { type: "fixed", delay: 1000 } };
await queue.addBulk([1, 2, 3].map((order) => ({ name: "charge", data: { order }, opts })));
await queue.close();
