// Idempotent jobs in Bull. `add` queues a job, and `read` lists the jobs that have run.
//
// usage: bull_jobs.js web|worker ADDRESS_OF_REDIS
/* global process, require */
"use strict";
const Queue = require("bull");
const serve = require("./serve_functions.js");

const [role, host] = process.argv.slice(2);
const queue = new Queue("jobs", {
  redis: { host, keepAlive: 5000, retryStrategy: () => 500 },
  settings: { maxStalledCount: 1000 },
  defaultJobOptions: { attempts: 1000, removeOnComplete: true },
});
queue.on("error", (error) => console.error(error.message));

if (role === "worker") {
  queue.process(({ data }) => queue.client.sadd(`done:${data.key}`, data.number));
} else {
  serve({
    async add(key, number) {
      await queue.add({ key, number });
    },
    async read(key) {
      return (await queue.client.smembers(`done:${key}`)).map(Number);
    },
  });
}
