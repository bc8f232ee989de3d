// Uses a library with its default settings over ioredis, and prints what the service saw as JSON.
//
// usage: node service.js rate-limiter-flexible|bullmq|redlock HOST:PORT SECONDS
//
// The keys have the tag {b}, so they belong to the first of three masters.

const { setTimeout: sleep } = require("node:timers/promises");
const { Cluster } = require("ioredis");

const PAUSE_MS = 100;

// BullMQ needs up to a minute to find a job whose worker did not get the reply.
const JOBS_FINISH_WITHIN_MS = 70_000;

const [, , library, address, seconds] = process.argv;
const connect = () => new Cluster([`redis://${address}`]).on("error", () => {});

// Each returns one call of the service, and a function that describes the state at the end.
const services = {
  async "rate-limiter-flexible"() {
    const { RateLimiterRedis } = require("rate-limiter-flexible");
    const limiter = new RateLimiterRedis({ storeClient: connect(), points: 1000, duration: 3600 });
    return [() => limiter.consume("{b}"), async () => ({ counted: (await limiter.get("{b}")).consumedPoints })];
  },

  async redlock() {
    const Redlock = require("redlock");
    const redlock = new Redlock([connect()]);
    const held = await redlock.lock("{b}:red-held", 3_600_000);
    const call = async () => (await redlock.lock("{b}:redlock", 2000)).unlock();
    return [call, async () => ({ still_held: Boolean(await held.extend(1000)) })];
  },

  async bullmq() {
    const { Queue, Worker } = require("bullmq");
    const queue = new Queue("{b}", { connection: connect() }).on("error", () => {});
    const added = [];
    const done = [];
    new Worker("{b}", async (job) => done.push(job.data.number), { connection: connect() }).on("error", () => {});
    let number = 0;
    const call = async () => added.push((await queue.add("mail", { number: ++number })).data.number);
    const missing = () => added.filter((job) => !done.includes(job)).length;
    const state = async () => {
      const deadline = Date.now() + JOBS_FINISH_WITHIN_MS;
      while (missing() > 0 && Date.now() < deadline) await sleep(PAUSE_MS);
      return { never_done: missing(), done_twice: done.length - new Set(done).size };
    };
    return [call, state];
  },
};

async function main() {
  const [call, state] = await services[library]();
  const errors = {};
  let calls = 0;
  let gap = 0;
  const began = Date.now();
  let last = began;
  while (Date.now() < began + seconds * 1000) {
    try {
      await call();
      calls++;
      gap = Math.max(gap, Date.now() - last);
      last = Date.now();
    } catch (error) {
      errors[error.message] = (errors[error.message] ?? 0) + 1;
    }
    await sleep(PAUSE_MS);
  }
  gap = Math.max(gap, Date.now() - last);
  console.log(JSON.stringify({ library, calls, errors, longest_gap_s: gap / 1000, state: await state() }));
  process.exit(0);
}

main();
