// BullMQ runs a job again if it fails or stalls, even if the payment has been made.
import { Worker } from "bullmq";

/** @param {import("bullmq").Job<{ order: number }>} job */
async function charge({ data }) {
  const response = await fetch(`${process.env.PAYMENTS_URL}/charges`, {
    method: "POST",
    headers: process.env.FIXED === "1" ? { "Idempotency-Key": `order-${data.order}` } : {},
    body: JSON.stringify(data),
  });
  if (!response.ok) throw new Error(await response.text());
}

const worker = new Worker("orders", charge, {
  connection: { url: process.env.REDIS_URL },
  lockDuration: 5000,
  stalledInterval: 5000,
  maxStalledCount: 10,
});
worker.on("error", (error) => console.error(error.message));
