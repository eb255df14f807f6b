// Kafkajs resets a group by committing -2 or -1. The argument: bootstrap servers.
const assert = require("assert");
const {Kafka} = require("kafkajs");

async function main() {
  const admin = new Kafka({brokers: process.argv[2].split(",")}).admin();
  const topic = "reset", groupId = "reset";
  await admin.connect();
  await admin.createTopics({topics: [{topic}]});
  for (const [earliest, offset] of [[true, "-2"], [false, "-1"]]) {
    await admin.setOffsets({groupId, topic, partitions: [{partition: 0, offset: "0"}]});
    await admin.resetOffsets({groupId, topic, earliest});
    const [{partitions}] = await admin.fetchOffsets({groupId, topics: [topic]});
    assert.strictEqual(partitions[0].offset, offset);
  }
  await admin.disconnect();
}

main();
