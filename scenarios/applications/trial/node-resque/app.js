const resque = require("node-resque");
const shop = require("./shop");

const connection = { pkg: "ioredis", host: "redis", port: 6379, database: 0 };
const jobs = {
  charge: {
    plugins: ["Retry"],
    pluginOptions: { Retry: { retryLimit: 100, retryDelay: 5000 } },
    perform: (/** @type {number} */ n) => shop.charge(n),
  },
};

(async () => {
  if (process.argv[2] === "produce") {
    const queue = new resque.Queue({ connection }, jobs);
    queue.on("error", (/** @type {Error} */ error) => console.log(error.message));
    await queue.connect();
    return shop.produce((n) =>
      n % 2 ? queue.enqueue("orders", "charge", [n]) : queue.enqueueIn(3000, "orders", "charge", [n]),
    );
  }
  const worker = new resque.Worker({ connection, queues: ["orders"] }, jobs);
  const scheduler = new resque.Scheduler({ connection });
  worker.on("error", (/** @type {Error} */ error) => console.log("error", error.message));
  scheduler.on("error", (/** @type {Error} */ error) => console.log("scheduler error", error.message));
  await worker.connect();
  worker.start();
  await scheduler.connect();
  scheduler.start();
  process.on("SIGTERM", async () => {
    await scheduler.end();
    await worker.end();
    process.exit();
  });
})();
