const { run, runMigrations, makeWorkerUtils } = require("graphile-worker");
const shop = require("./shop");

const connectionString = process.env.DATABASE_URL;

(async () => {
  if (process.argv[2] === "migrate") return runMigrations({ connectionString });
  if (process.argv[2] === "produce") {
    const utils = await makeWorkerUtils({ connectionString });
    return shop.produce((n) => utils.addJob("charge", { n }));
  }
  const runner = await run({
    connectionString,
    concurrency: 5,
    noHandleSignals: false,
    pollInterval: 1000,
    taskList: { charge: (/** @type {{ n: number }} */ { n }) => shop.charge(n) },
  });
  await runner.promise;
})().catch((error) => {
  console.error(error);
  process.exit(1);
});
