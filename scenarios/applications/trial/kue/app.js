const kue = require("kue");
const shop = require("./shop");

const queue = kue.createQueue({ redis: process.env.REDIS_URL });
queue.on("error", (/** @type {Error} */ error) => console.log("error", error.message));

if (process.argv[2] === "produce") {
  shop.produce(
    (n) =>
      new Promise((resolve, reject) =>
        queue
          .create("charge", { n })
          .attempts(20)
          .ttl(30000)
          .save((/** @type {Error | undefined} */ error) => (error ? reject(error) : resolve(undefined))),
      ),
  );
} else {
  queue.process("charge", (/** @type {{ data: { n: number } }} */ job, /** @type {(error?: Error) => void} */ done) =>
    shop.charge(job.data.n).then(() => done(), done),
  );
  process.once("SIGTERM", () => queue.shutdown(5000, () => process.exit(0)));
}
