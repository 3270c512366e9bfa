const Queue = require("bull");

// Commands wait for Redis for as long as it takes.
const redis = { host: process.env.REDIS_HOST, maxRetriesPerRequest: null, enableReadyCheck: process.env.FIXED !== "1" };
const queue = new Queue("mail", { redis });
queue.on("error", (/** @type {Error} */ error) => console.error(error.message));

if (process.argv[2] === "work") {
  queue.process(() => fetch(`${process.env.MAIL_URL}/send`, { method: "POST" }).then((reply) => reply.text()));
} else {
  setInterval(() => queue.add({}, { attempts: 5, removeOnComplete: true }), 10_000);
}
