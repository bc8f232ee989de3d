// Uses one feature of a client library, and tries again after every error.
//
// usage: node feature.js ioredis|node-redis plain|pipeline|transaction|blocking|subscribe|ssubscribe [tuned]
//
// It fails if the feature does not work within 25 s after SIGTERM. Without `tuned`, all settings are the defaults.

const { setTimeout: sleep } = require("node:timers/promises");

const [, , library, feature, ...options] = process.argv;
const isIoredis = library === "ioredis";
const isTuned = options.includes("tuned");
const isSharded = feature === "ssubscribe";
const URLS = process.env.REDRILL_NODES.split(",").map((node) => `redis://${node}`);
// Programs that share a cluster need different names.
const NAME = process.env.KEY_NAME ?? `${library}-${feature}`;
// One key on each of three shards. Only a pipeline of node-redis uses them all: ioredis allows only one shard.
const KEYS = ["b", "c", "a"].map((tag) => `{${tag}}${NAME}`);
const [KEY] = KEYS;
const PAUSE_MS = 250;
const PATIENCE_MS = 25_000;
// Longer than the 2 s for which BLPOP blocks.
const TIMEOUT_MS = 5000;

let isOver = false;
let problem;
let workedAt;
let gapMs = 0;

process.on("SIGTERM", async () => {
  isOver = true;
  await sleep(PATIENCE_MS);
  console.log(`stuck: ${problem ?? "no reply or message"}`);
  process.exit(1);
});

function worked() {
  gapMs = Math.max(gapMs, Date.now() - (workedAt ?? Date.now()));
  workedAt = Date.now();
  problem = undefined;
  if (isOver) {
    console.log(`longest gap: ${(gapMs / 1000).toFixed(1)} s`);
    process.exit(0);
  }
}

async function connect({ tuned, shardedSubscribers = false }) {
  if (isIoredis) {
    const { Cluster } = require("ioredis");
    const settings = tuned ? { slotsRefreshInterval: 5000, redisOptions: { socketTimeout: TIMEOUT_MS } } : {};
    const client = new Cluster(URLS, { shardedSubscribers, ...settings }).on("error", () => {});
    await new Promise((done) => client.once("ready", done));
    return client;
  }
  const { createCluster } = require("redis");
  // The socket timeout also closes idle connections, so they need pings. By default, it ends the reconnects too.
  const defaults = { pingInterval: 1000, socket: { socketTimeout: TIMEOUT_MS, reconnectStrategy: () => 500 } };
  const client = createCluster({ rootNodes: URLS.map((url) => ({ url })), ...(tuned && { defaults }) });
  await client.on("error", () => {}).connect();
  return client;
}

// ioredis returns the errors of a batch instead of throwing them.
async function execute(batch) {
  const replies = await batch.exec();
  for (const [error] of isIoredis ? replies : []) {
    if (error) throw error;
  }
  return replies;
}

const COMMANDS = {
  plain: (client) => client.set(KEY, "x"),
  pipeline: (client) =>
    isIoredis ? execute(client.pipeline().set(KEY, "x").get(KEY)) : Promise.all(KEYS.map((key) => client.set(key, "x"))),
  transaction: (client) => execute(client.multi().set(KEY, "x").get(KEY)),
  blocking: (client) => (isIoredis ? client.blpop(KEY, 2) : client.blPop(KEY, 2)),
};

function subscribe(client) {
  if (!isIoredis) return isSharded ? client.sSubscribe(KEY, worked) : client.subscribe(KEY, worked);
  const event = isSharded ? "smessage" : "message";
  return client.off(event, worked).on(event, worked)[feature](KEY);
}

// The sender is always tuned, so that a failure is that of the receiver.
async function send(command) {
  const sender = await connect({ tuned: true });
  for (;;) {
    await sender[isIoredis ? command.toLowerCase() : command](KEY, "x").catch(() => {});
    await sleep(PAUSE_MS);
  }
}

async function main() {
  const command = { blocking: "rPush", subscribe: "publish", ssubscribe: "sPublish" }[feature];
  if (command) send(command);
  const client = await connect({ tuned: isTuned, shardedSubscribers: isSharded });
  for (;;) {
    try {
      if (feature.endsWith("subscribe")) return await subscribe(client);
      if (await COMMANDS[feature](client)) worked();
      if (feature === "blocking") continue;
    } catch (error) {
      problem = error;
    }
    await sleep(PAUSE_MS);
  }
}

main();
