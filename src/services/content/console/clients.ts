// For the console's first page: lines that connect the usual clients.
import {curl, type Client} from "console/src/clients";

export const clients: Client[] = [
  {system: "IPFS", port: "ipfs_api", line: (at) => curl(at, "-X POST", "/api/v0/id")},
];
