// For the console's first page: lines that connect the usual clients.
import {type Client} from "console/src/clients";

export const clients: Client[] = [
  {system: "BitTorrent", port: "tracker", line: ({address}) => `aria2c --bt-tracker=udp://${address}/announce FILE.torrent`},
];
