// For each system that a service stands for: its port, and a line that connects one of its usual clients.

/** How clients reach one port of this node. */
export interface Endpoint {
  host: string;
  port: number;
  /** Host and port together. */
  address: string;
  tls: boolean;
  logins: boolean;
}

export interface Client {
  service: string;
  system: string;
  /** A key of the node's ports in GET /status. */
  port: string;
  line(at: Endpoint): string;
}

/** The words that are set, with spaces between them. */
function words(...all: (string | false)[]): string {
  return all.filter(Boolean).join(" ");
}

function url({tls, address}: Endpoint): string {
  return `${tls ? "https" : "http"}://${address}`;
}

function psql(at: Endpoint): string {
  return words(at.tls && "PGSSLMODE=verify-full PGSSLROOTCERT=ca.pem",
               `psql postgres://${at.logins ? "USER@" : ""}${at.address}/postgres`);
}

function kcat({address, tls, logins}: Endpoint): string {
  const protocol = logins ? (tls ? "sasl_ssl" : "sasl_plaintext") : "ssl";
  return words(`kcat -L -b ${address}`, (tls || logins) && `-X security.protocol=${protocol}`, tls && "-X ssl.ca.location=ca.pem",
               logins && "-X sasl.mechanism=PLAIN -X sasl.username=USER -X sasl.password=PASSWORD");
}

/** amqp-tools refuse a certificate that names the server by its address. */
function amqp({address, tls, logins}: Endpoint): string {
  const broker = `${tls ? "amqps" : "amqp"}://${logins ? "USER:PASSWORD@" : ""}${address}`;
  if (!tls) return `amqp-declare-queue -d -q tasks -u ${broker}`;
  const channel = `pika.BlockingConnection(pika.URLParameters("${broker}")).channel()`;
  return `SSL_CERT_FILE=ca.pem python3 -c 'import pika; print(${channel}.queue_declare("tasks", durable=True))'`;
}

/** With logins the keys are the user's own, in the environment. */
function aws(at: Endpoint, command: string): string {
  return words(!at.logins && "AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any", `aws --endpoint-url ${url(at)}`,
               at.tls && "--ca-bundle ca.pem", command);
}

function curl(at: Endpoint, options: string, path = ""): string {
  return words("curl", at.tls && "--cacert ca.pem", at.logins && "-u USER", options, url(at) + path);
}

function asterism(at: Endpoint, command: string): string {
  return words(`asterism ${command} --server ${url(at)}`, at.tls && "--ca ca.pem", at.logins && "--user USER");
}

export const clients: Client[] = [
  {service: "databases", system: "PostgreSQL", port: "postgresql", line: psql},
  {service: "keys", system: "Redis", port: "redis",
   line: (at) => words(`redis-cli -h ${at.host} -p ${at.port}`, at.tls && "--tls --cacert ca.pem", at.logins && "--user USER --askpass")},
  {service: "keys", system: "ZooKeeper", port: "zookeeper", line: ({address}) => `zkCli.sh -server ${address}`},
  {service: "log", system: "Kafka", port: "kafka", line: kcat},
  {service: "files", system: "S3", port: "s3", line: (at) => aws(at, "s3 ls")},
  {service: "files", system: "HDFS", port: "hdfs", line: ({address}) => `hdfs dfs -ls hdfs://${address}/`},
  {service: "queues", system: "RabbitMQ", port: "amqp", line: amqp},
  {service: "queues", system: "SQS, SNS", port: "sqs", line: (at) => aws(at, "--region us-east-1 sqs list-queues")},
  {service: "queues", system: "ActiveMQ", port: "openwire",
   line: (at) => words(`activemq consumer --brokerUrl ${at.tls ? "ssl" : "tcp"}://${at.address}`, at.logins && "--user USER --password PASSWORD")},
  {service: "tables", system: "Cassandra", port: "cql",
   line: (at) => words(at.tls && "SSL_CERTFILE=ca.pem", "cqlsh", at.tls && "--ssl", at.logins && "-u USER", `${at.host} ${at.port}`)},
  {service: "streams", system: "streaming SQL", port: "sql", line: psql},
  {service: "jobs", system: "Hadoop Streaming", port: "http", line: (at) => asterism(at, "job list")},
  {service: "swarms", system: "BitTorrent", port: "tracker", line: ({address}) => `aria2c --bt-tracker=udp://${address}/announce FILE.torrent`},
  {service: "content", system: "IPFS", port: "ipfs_api", line: (at) => curl(at, "-X POST", "/api/v0/id")},
  {service: "applications", system: "Erlang, in Lua", port: "http", line: (at) => asterism(at, "app list")},
  {service: "ledgers", system: "Ethereum", port: "ethereum",
   line: (at) => curl(at, `--json '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}'`)},
  {service: "ledgers", system: "Bitcoin", port: "bitcoin",
   line: (at) => curl(at, words(!at.logins && "-u any:any", `-d '{"method":"getblockcount"}'`))},
];
