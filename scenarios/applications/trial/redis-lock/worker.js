const { promisify } = require("util");

const client = require("redis").createClient(process.env.REDIS_URL);
client.on("error", (/** @type {Error} */ error) => console.error(error.message));
const lock = promisify(require("redis-lock")(client));
const get = promisify(client.get).bind(client);

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

(async () => {
  for (;;) {
    const unlock = await lock("counter");
    try {
      const n = Number(await get("counter")) + 1;
      await sleep(500);
      const transaction = client.multi().set("counter", n).rpush("log", n);
      await promisify(transaction.exec).call(transaction);
    } finally {
      unlock();
    }
    await sleep(1000);
  }
})();
