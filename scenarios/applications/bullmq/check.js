import assert from "node:assert/strict";

const response = await fetch(`${process.env.PAYMENTS_URL}/_requests`);
const requests = /** @type {{ headers: Record<string, string>, body: string }[]} */ (await response.json());

// A payment provider ignores a request whose idempotency key it has seen.
const charges = new Map(requests.map(({ headers, body }, index) => [headers["idempotency-key"] ?? index, body]));
for (const order of [1, 2, 3]) {
  const count = [...charges.values()].filter((body) => JSON.parse(body).order === order).length;
  assert(count === 1, `order ${order} was charged ${count} times`);
}
