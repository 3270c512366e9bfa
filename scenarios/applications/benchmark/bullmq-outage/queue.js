const { setTimeout: sleep } = require("node:timers/promises");

/** @type {typeof import("bullmq")} */
const { Queue, Worker } = require(process.env.FIXED === "1" ? "bullmq" : "bullmq-buggy");
const connection = { host: process.env.REDIS_HOST, port: 6379 };

async function enqueue() {
  const queue = new Queue("receipts", { connection });
  for (let order = 1; order <= 8; order++) {
    const backoff = { type: "exponential", delay: 1000 };
    await queue.add("send", { order }, { jobId: `order-${order}`, attempts: 5, backoff });
  }
  await queue.close();
}

/** @param {import("bullmq").Job} job */
async function send(job) {
  await sleep(500);
  const reply = await fetch(`${process.env.MAIL_URL}/send`, {
    method: "POST",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(job.data),
    signal: AbortSignal.timeout(5000),
  });
  if (!reply.ok) throw new Error(`mail answered ${reply.status}`);
}

if (process.argv[2] === "setup") {
  enqueue();
} else {
  const worker = new Worker("receipts", send, { connection });
  worker.on("error", (error) => console.error(error.message));
  worker.on("failed", (job, error) => console.error(`${job?.id} failed: ${error.message}`));
  process.on("SIGTERM", () => worker.close().then(() => process.exit(0)));
}
