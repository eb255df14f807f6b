// For the console's first page: lines that connect the usual clients.
import {words, type Client} from "console/src/clients";

export const clients: Client[] = [
  {system: "Redis", port: "redis",
   line: (at) => words(`redis-cli -h ${at.host} -p ${at.port}`, at.tls && "--tls --cacert ca.pem", at.logins && "--user USER --askpass")},
  {system: "ZooKeeper", port: "zookeeper", line: ({address}) => `zkCli.sh -server ${address}`},
];
