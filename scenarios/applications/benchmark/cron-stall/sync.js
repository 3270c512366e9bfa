const { CronJob } = require(`cron-${process.env.FIXED}`);

function sync() {
  fetch(`${process.env.PARTNER_URL}/sync`, { method: "POST" })
    .then((reply) => reply.text())
    .catch((error) => console.error(error.message));
}

CronJob.from({ cronTime: "*/5 * * * * *", onTick: sync, start: true });

// A real service has other reasons to stay alive, such as a listening socket.
setInterval(() => {}, 3_600_000);
