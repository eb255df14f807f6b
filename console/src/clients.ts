// What a service's clients.ts says of each system that it stands for, and the lines that several services share.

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
  system: string;
  /** A key of the node's ports in GET /status. */
  port: string;
  line(at: Endpoint): string;
}

/** The words that are set, with spaces between them. */
export function words(...all: (string | false)[]): string {
  return all.filter(Boolean).join(" ");
}

function url({tls, address}: Endpoint): string {
  return `${tls ? "https" : "http"}://${address}`;
}

export function psql(at: Endpoint): string {
  return words(at.tls && "PGSSLMODE=verify-full PGSSLROOTCERT=ca.pem",
               `psql postgres://${at.logins ? "USER@" : ""}${at.address}/postgres`);
}

/** With logins the keys are the user's own, in the environment. */
export function aws(at: Endpoint, command: string): string {
  return words(!at.logins && "AWS_ACCESS_KEY_ID=any AWS_SECRET_ACCESS_KEY=any", `aws --endpoint-url ${url(at)}`,
               at.tls && "--ca-bundle ca.pem", command);
}

export function curl(at: Endpoint, options: string, path = ""): string {
  return words("curl", at.tls && "--cacert ca.pem", at.logins && "-u USER", options, url(at) + path);
}

export function asterism(at: Endpoint, command: string): string {
  return words(`asterism ${command} --server ${url(at)}`, at.tls && "--ca ca.pem", at.logins && "--user USER");
}
