// For the console's first page: lines that connect the usual clients.
import {asterism, type Client} from "console/src/clients";

export const clients: Client[] = [
  {system: "Erlang, in Lua", port: "http", line: (at) => asterism(at, "app list")},
];
