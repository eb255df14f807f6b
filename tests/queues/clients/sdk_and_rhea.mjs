// AWS's SDK, which speaks the JSON form and checks digests, and rhea pass a message to and fro.
import assert from "node:assert";
import {once} from "node:events";
import {QueueDoesNotExist, SQS} from "@aws-sdk/client-sqs";
import rhea from "rhea";

const [endpoint, host, port] = process.argv.slice(2);
const sqs = new SQS({endpoint, region: "eu-west-1"});
await assert.rejects(sqs.getQueueUrl({QueueName: "to-and-fro"}), QueueDoesNotExist);
const {QueueUrl} = await sqs.createQueue({QueueName: "to-and-fro"});
await sqs.sendMessageBatch({QueueUrl, Entries: [
  {Id: "a", MessageBody: "été", MessageAttributes: {size: {DataType: "Number", StringValue: "3"}}}]});

const connection = rhea.connect({host, port});
const receiver = connection.open_receiver("to-and-fro");
const [{message}] = await once(receiver, "message");
assert.deepEqual([message.body.content.toString(), message.application_properties], ["été", {size: 3}]);
await once((receiver.close(), receiver), "receiver_close");
const sender = connection.open_sender("to-and-fro");
await once(sender, "sendable");
sender.send({body: "back"});

const {Messages: [got]} = await sqs.receiveMessage({QueueUrl, WaitTimeSeconds: 20, MessageSystemAttributeNames: ["All"]});
assert.deepEqual([got.Body, got.Attributes.ApproximateReceiveCount], ["back", "1"]);
await sqs.deleteMessage({QueueUrl, ReceiptHandle: got.ReceiptHandle});
connection.close();
console.log("done");
