// Writes to the cluster in $REDRILL_URL until SIGTERM, and prints what the client experienced as JSON.
//
// usage: node write.js ioredis|node-redis [tuned] [seldom] [check]
//
// With `check`, it reads its keys again at the end.

const [, , library, ...options] = process.argv;
const [tuned, check] = ["tuned", "check"].map((it) => options.includes(it));
// The pause between two writes.
const PAUSE_MS = options.includes("seldom") ? 100 : 20;
const url = process.env.REDRILL_URL;
let isOver = false;
process.on("SIGTERM", () => (isOver = true));
const sleep = (ms) => new Promise((done) => setTimeout(done, ms));

async function connect() {
  if (library === "ioredis") {
    const Redis = require("ioredis");
    const settings = tuned
      ? {
          // A silent node is noticed after one second, and a failover of up to ten seconds is waited for.
          clusterRetryStrategy: () => 100,
          retryDelayOnFailover: 100,
          retryDelayOnClusterDown: 100,
          maxRedirections: 100,
          slotsRefreshInterval: 1000,
          redisOptions: { connectTimeout: 1000, socketTimeout: 1000 },
        }
      : {};
    const client = new Redis.Cluster([url], settings);
    client.on("error", () => {});
    return client;
  }
  const { createCluster } = require("redis");
  const settings = tuned
    ? {
        // The socket timeout also closes idle connections, so they need pings.
        defaults: { pingInterval: 500, socket: { connectTimeout: 1000, socketTimeout: 1000, reconnectStrategy: () => 100 } },
        maxCommandRedirections: 100,
        topologyRefreshOnReconnectionAttemptStrategy: 500,
      }
    : {};
  const client = createCluster({ rootNodes: [{ url }], ...settings });
  client.on("error", () => {});
  await client.connect();
  return client;
}

async function main() {
  const client = await connect();
  const stored = [];
  const errors = [];
  let gap = 0;
  let last = Date.now();
  for (let number = 1; !isOver; number++) {
    try {
      await client.set(`node:${number}`, String(number));
      const now = Date.now();
      stored.push(number);
      gap = Math.max(gap, now - last);
      last = now;
    } catch (error) {
      errors.push(error.name === "Error" ? error.message.slice(0, 40) : error.name);
    }
    await sleep(PAUSE_MS);
  }
  let lost = check ? 0 : null;
  for (const number of check ? stored : []) {
    if ((await client.get(`node:${number}`)) === null) lost++;
  }
  const result = {
    writes: stored.length,
    errors: errors.length,
    kinds: [...new Set(errors)].sort(),
    longest_gap_s: gap / 1000,
    lost,
  };
  console.log(JSON.stringify(result));
  process.exit(0);
}

main();
