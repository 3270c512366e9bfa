/** @param {import("knex").Knex} knex */
exports.up = (knex) => knex.raw("CREATE TABLE IF NOT EXISTS users (id int PRIMARY KEY)");
/** @param {import("knex").Knex} knex */
exports.down = (knex) => knex.raw("DROP TABLE users");
