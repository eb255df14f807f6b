// ioredis counts through Sentinel while the primary is killed. The arguments are the Sentinels' addresses.
import assert from "node:assert";
import { once } from "node:events";
import Redis from "ioredis";

const sentinels = process.argv.slice(2).map((each) => ({ host: each.split(":")[0], port: Number(each.split(":")[1]) }));
const [client, listener] = [0, 1].map(() => new Redis({ sentinels, name: "mymaster" }).on("error", () => {}));
await listener.subscribe("counted");
assert.equal(await client.incr("ioredis"), 1);
console.log("working");
await once(process.stdin, "data");

assert.equal(await client.incr("ioredis"), 2);
// Messages before the listener has subscribed again do not reach it.
const heard = once(listener, "message");
const again = setInterval(() => client.publish("counted", "twice"), 100);
assert.deepEqual(await heard, ["counted", "twice"]);
clearInterval(again);
console.log("done");
process.exit(0);
