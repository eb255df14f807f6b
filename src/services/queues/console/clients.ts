// For the console's first page: lines that connect the usual clients.
import {aws, words, type Client, type Endpoint} from "console/src/clients";

/** amqp-tools refuse a certificate that names the server by its address. */
function amqp({address, tls, logins}: Endpoint): string {
  const broker = `${tls ? "amqps" : "amqp"}://${logins ? "USER:PASSWORD@" : ""}${address}`;
  if (!tls) return `amqp-declare-queue -d -q tasks -u ${broker}`;
  const channel = `pika.BlockingConnection(pika.URLParameters("${broker}")).channel()`;
  return `SSL_CERT_FILE=ca.pem python3 -c 'import pika; print(${channel}.queue_declare("tasks", durable=True))'`;
}

export const clients: Client[] = [
  {system: "RabbitMQ", port: "amqp", line: amqp},
  {system: "SQS, SNS", port: "sqs", line: (at) => aws(at, "--region us-east-1 sqs list-queues")},
  {system: "ActiveMQ", port: "openwire",
   line: (at) => words(`activemq consumer --brokerUrl ${at.tls ? "ssl" : "tcp"}://${at.address}`, at.logins && "--user USER --password PASSWORD")},
];
