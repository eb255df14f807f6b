// For the console's first page: lines that connect the usual clients.
import {words, type Client, type Endpoint} from "console/src/clients";

function kcat({address, tls, logins}: Endpoint): string {
  const protocol = logins ? (tls ? "sasl_ssl" : "sasl_plaintext") : "ssl";
  return words(`kcat -L -b ${address}`, (tls || logins) && `-X security.protocol=${protocol}`, tls && "-X ssl.ca.location=ca.pem",
               logins && "-X sasl.mechanism=PLAIN -X sasl.username=USER -X sasl.password=PASSWORD");
}

export const clients: Client[] = [
  {system: "Kafka", port: "kafka", line: kcat},
];
