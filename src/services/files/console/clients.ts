// For the console's first page: lines that connect the usual clients.
import {aws, type Client} from "console/src/clients";

export const clients: Client[] = [
  {system: "S3", port: "s3", line: (at) => aws(at, "s3 ls")},
  {system: "HDFS", port: "hdfs", line: ({address}) => `hdfs dfs -ls hdfs://${address}/`},
];
