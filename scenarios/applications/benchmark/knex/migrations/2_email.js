/** @param {import("knex").Knex} knex */
exports.up = (knex) => knex.raw("ALTER TABLE users ADD COLUMN IF NOT EXISTS email text");
/** @param {import("knex").Knex} knex */
exports.down = (knex) => knex.raw("ALTER TABLE users DROP COLUMN email");
