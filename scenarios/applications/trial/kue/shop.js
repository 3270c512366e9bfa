const fs = require("fs");
const http = require("http");

/** @param {number} ms */
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

/** @param {number} n */
exports.charge = async (n) => {
  await sleep(500);
  await new Promise((resolve, reject) =>
    http
      .request(`${process.env.PAYMENTS_URL}/order/${n}`, { method: "POST", agent: false }, (reply) => {
        reply.resume();
        if (Number(reply.statusCode) < 300) resolve(undefined);
        else reject(new Error("HTTP " + reply.statusCode));
      })
      .on("error", reject)
      .end(),
  );
};

/** @param {(n: number) => Promise<unknown>} send */
exports.produce = async (send) => {
  for (let n = 1; ; n++) {
    try {
      await send(n);
      fs.appendFileSync(process.env.SHARED_DIR + "/queued", `/order/${n}\n`);
    } catch (error) {
      console.log("not queued", n, /** @type {Error} */ (error).message);
    }
    await sleep(3000);
  }
};
