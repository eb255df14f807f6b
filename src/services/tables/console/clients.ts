// For the console's first page: lines that connect the usual clients.
import {words, type Client} from "console/src/clients";

export const clients: Client[] = [
  {system: "Cassandra", port: "cql",
   line: (at) => words(at.tls && "SSL_CERTFILE=ca.pem", "cqlsh", at.tls && "--ssl", at.logins && "-u USER", `${at.host} ${at.port}`)},
];
