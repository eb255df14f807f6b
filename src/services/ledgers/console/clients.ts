// For the console's first page: lines that connect the usual clients.
import {curl, words, type Client} from "console/src/clients";

export const clients: Client[] = [
  {system: "Ethereum", port: "ethereum",
   line: (at) => curl(at, `--json '{"jsonrpc":"2.0","id":1,"method":"eth_blockNumber"}'`)},
  {system: "Bitcoin", port: "bitcoin",
   line: (at) => curl(at, words(!at.logins && "-u any:any", `-d '{"method":"getblockcount"}'`))},
];
