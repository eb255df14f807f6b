// For the console's first page: lines that connect the usual clients.
import {psql, type Client} from "console/src/clients";

export const clients: Client[] = [
  {system: "PostgreSQL", port: "postgresql", line: psql},
];
