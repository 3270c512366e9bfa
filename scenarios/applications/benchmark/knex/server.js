const knex = require("knex")(require("./knexfile"));

/** @returns {Promise<void>} */
async function main() {
  if (process.env.FIXED === "1") {
    // Only one replica exists, so a lock that is held at its start is left over from a crash.
    await knex.migrate.forceFreeMigrationsLock();
  }
  await knex.migrate.latest();
  await knex("users").insert({ id: 1, email: "admin@example.com" }).onConflict().ignore();
  require("http").createServer((_, response) => response.end("ok")).listen(3000);
}

main().catch((error) => {
  console.error(error.message);
  process.exit(1);
});
