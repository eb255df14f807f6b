// The first page: each service with the systems that it stands for, their addresses, and lines that connect.
import type {Client, Endpoint} from "./clients";
import {h, rows, say, table} from "./dom";
import {get, Poll} from "./live";
import {short, type View} from "./model";
import type {Page, PageEntry} from "./pages";
import {trafficOfCluster} from "./services";

const everyMs = 10_000, copiedMs = 1500;

/** Of GET /status. */
interface Status {
  name: string;
  logins: boolean;
  nodes: {name: string; ports: Record<string, number | undefined>; advertised: Record<string, {host: string; port: number} | undefined>}[];
}

/** The host by which the browser has reached the node serves its other ports too, unless the node advertises another. */
function endpointOf(status: Status, portName: string): Endpoint | undefined {
  const node = status.nodes.find(({name}) => name === status.name);
  const advertised = node?.advertised[portName];
  const port = advertised?.port || node?.ports[portName];
  if (!port) return undefined;
  const host = advertised?.host || location.hostname.replace(/^\[|\]$/g, "");
  return {host, port, address: `${host.includes(":") ? `[${host}]` : host}:${port}`, tls: location.protocol === "https:",
          logins: status.logins};
}

function advice({name, logins, nodes}: Status): string {
  return [`These addresses are those of ${name}.`, nodes.length > 1 && "Clients can use any other node as well.",
          logins && "Put your own login in the place of USER and PASSWORD; asterism fs access-key gives keys for aws.",
          location.protocol === "https:" && "Clients must trust ca.pem, which is in the cluster's folder."].filter(Boolean).join(" ");
}

/** Browsers give the clipboard only to pages on loopback or with TLS. Elsewhere the line is selected for Ctrl+C. */
async function copy(button: HTMLElement): Promise<void> {
  const line = button.closest("tr")!.querySelector("code")!;
  getSelection()?.selectAllChildren(line);
  try {
    await navigator.clipboard.writeText(line.textContent!);
  } catch {
    return;
  }
  const row = button.closest("tr")!;
  row.classList.add("copied");
  setTimeout(() => row.classList.remove("copied"), copiedMs);
}

export class StartPage implements Page {
  private readonly body = h("tbody");
  private readonly advice = h("p", {class: "hint"});
  readonly element = h("div", {class: "service start"},
    h("section", {class: "panel"}, h("h2", {}, "Connect your clients"),
      table("clients stacked", ["service", "in the place of", "address", "a first line", "", "requests/s"], this.body), this.advice));
  private readonly poll = new Poll(everyMs, async () => {
    this.status = ((await get("/status")) as Status | undefined) ?? this.status;
    this.draw();
  });
  private status?: Status;
  private view?: View;

  /** `services`: the pages of those that the program has, by their names. */
  constructor(private readonly services: Map<string, PageEntry>) {}

  show(shown: boolean): void {
    this.poll.show(shown);
  }

  setView(view: View): void {
    this.view = view;
    this.draw();
  }

  private draw(): void {
    const {status, view} = this;
    if (!status || !view) return;
    say(this.advice, advice(status));
    const items = [...this.services].flatMap(([service, {page}]) =>
      (page.clients ?? []).map((client, i) => ({name: client.system, service, client, isFirst: i === 0})));
    rows(this.body, items, "", ({service, client, isFirst}) => this.cells(service, client, isFirst, status, view));
    items.forEach(({isFirst}, i) => this.body.children[i]!.classList.toggle("further", !isFirst));
  }

  private cells(service: string, client: Client, isFirst: boolean, status: Status, view: View): (string | HTMLElement)[] {
    const {name, label} = this.services.get(service)!;
    const isOn = service in view.leaderless;
    const at = isOn ? endpointOf(status, client.port) : undefined;
    const onclick = (event: Event) => void copy(event.currentTarget as HTMLElement);
    return [isFirst ? h("a", {href: `#${name}`}, label) : "", client.system, at?.address ?? "off",
            at ? h("code", {}, client.line(at)) : "",
            at ? h("button", {type: "button", "aria-label": `Copy the line for ${client.system}`, onclick}, "Copy") : "",
            isFirst && isOn ? short(trafficOfCluster(view, service).requests_s) : ""];
  }
}
