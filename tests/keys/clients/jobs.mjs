// BullMQ, ioredis and node-redis, standalone and as clients of a cluster. Arguments: a node's host and both ports.
// It prints "working", goes on until its input has a line, and then checks that everything it began was done once.
import assert from "node:assert/strict";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import { Queue, QueueEvents, Worker } from "bullmq";
import { Cluster, Redis } from "ioredis";
import { createClient, createCluster } from "redis";

const [host, port, clusterPort] = process.argv.slice(2);
const standalone = () => new Redis({ host, port: Number(port), maxRetriesPerRequest: null });
const sharded = () => new Cluster([{ host, port: Number(clusterPort) }], { redisOptions: { maxRetriesPerRequest: null } });

let stopping = false;
once(process.stdin, "data").then(() => (stopping = true));
let begun = 0;

async function runJobs(connect) {
  const options = { connection: connect(), prefix: "{bull}" };
  const queue = new Queue("mail", options);
  // From the stream's start: the default, "$", misses a job that ends before ioredis has connected for the first XREAD.
  const events = new QueueEvents("mail", { ...options, connection: connect(), lastEventId: "0-0" });
  const runs = new Set();
  const work = async (job) => {
    runs.add(job.data.number);
    if (job.data.number % 7 === 3 && job.attemptsMade === 0) throw new Error("once more");
    return 2 * job.data.number;
  };
  const worker = new Worker("mail", work, { ...options, connection: connect(), concurrency: 4, lockDuration: 5000, stalledInterval: 1000 });
  for (const each of [queue, events, worker]) each.on("error", (error) => console.error(error.message));
  assert.equal(await (await queue.add("first", { number: -2 })).waitUntilFinished(events, 60_000), -4);
  if (++begun === 2) console.log("working");
  let accepted = 0;
  for (let after = 0; after < 20; after += stopping, ++accepted) {
    const extras = [{}, { delay: 30 }, { priority: 2 }][accepted % 3];
    await queue.add("send", { number: accepted }, { jobId: `job-${accepted}`, attempts: 2, ...extras });
    await setTimeout(5);
  }
  while ((await queue.getCompletedCount()) < accepted + 1) await setTimeout(20);
  assert.equal(runs.size, accepted + 1);
  assert.equal((await queue.getJob("job-3")).returnvalue, 6);
}

await Promise.all([runJobs(standalone), runJobs(sharded)]);

const clients = [createClient({ url: `redis://${host}:${port}` }), createCluster({ rootNodes: [{ url: `redis://${host}:${clusterPort}` }] })];
for (const client of clients) {
  await client.connect();
  assert.deepEqual(await client.multi().zAdd("top", { score: 1.5, value: "ada" }).zRangeWithScores("top", 0, -1).exec(), [
    1,
    [{ value: "ada", score: 1.5 }],
  ]);
}
console.log("done");
process.exit(0);
