// A row for each service: what its clients ask of all nodes together, its groups without a leader, and what it holds.
import {Sparkline, type Curves} from "./curves";
import {h, rows, say, table} from "./dom";
import {get, Poll} from "./live";
import {bytes, count, duration, milliseconds, short, type Traffic, type View} from "./model";

const holdingsEveryMs = 5000, slowRequestsMax = 5;

/** A member of GET /holdings. */
interface Holdings {
  holds: Record<string, number>;
  holds_more: boolean;
}

/** A service in GET /busiest. */
interface Busiest {
  service: string;
  percent: number;
  node: string;
  node_percent: number;
  group: string;
  group_percent: number;
  item: string;
  items: {name: string, percent: number}[];
  advice: string;
}

function describeBusiest(load: Busiest): string {
  const first = load.items[0];
  const hottest = first ? `; ${load.item} ${first.name} has ${first.percent.toFixed(0)} % of its requests` : "";
  return `${load.service}: ${load.percent.toFixed(1)} % of a processor; ${load.node_percent.toFixed(1)} on ` +
    `${load.node}; ${load.group_percent.toFixed(1)} for ${load.group}${hottest}. To do more, ${load.advice}.`;
}

function describe({holds, holds_more}: Holdings): string {
  const parts = Object.entries(holds).map(([things, number]) =>
    things === "bytes" ? bytes(number) : count(number, things.replace(/_/g, " ").replace(/s$/, "")));
  return (holds_more ? "at least " : "") + parts.join(", ");
}

/** Rates add up; latencies are those of the slowest node. */
export function trafficOfCluster(view: View, service: string): Traffic {
  const all = view.nodes.flatMap((node) => node.load?.services?.[service] ?? []);
  const sum = (key: keyof Traffic) => all.reduce((total, traffic) => total + (traffic[key] ?? 0), 0);
  const highest = (key: keyof Traffic) => Math.max(0, ...all.map((traffic) => traffic[key] ?? 0));
  return {requests_s: sum("requests_s"), errors_s: sum("errors_s"), received_bytes_s: sum("received_bytes_s"),
          sent_bytes_s: sum("sent_bytes_s"), median_ms: highest("median_ms"), slow_ms: highest("slow_ms"),
          loop_percent: sum("loop_percent")};
}

function describeSlowest(view: View): string {
  const all = view.nodes.flatMap((node) => (node.load?.slow_requests ?? []).map((request) => ({...request, node: node.name})));
  const parts = all.sort((a, b) => b.ms - a.ms).slice(0, slowRequestsMax)
    .map(({service, operation, ms, node}) => `${operation} (${service}, ${node}) ${ms} ms`);
  return parts.length === 0 ? "" : `Slowest requests of the last minute: ${parts.join("; ")}`;
}

function wrongUnlessZero(value: number): HTMLElement {
  return h("span", {class: value > 0 && "wrong"}, short(value));
}

export class Services {
  private readonly body = h("tbody");
  private readonly span = h("span", {class: "hint"});
  private readonly slowest = h("p", {class: "hint slowest"});
  private readonly busiest = h("div", {class: "busiest"});
  readonly element = h("section", {class: "panel services"}, h("h2", {}, "Services", this.span),
    table("stacked", ["service", "", "requests/s", "errors/s", "p50", "p99", "in/s", "out/s", "loop %", "leaderless", "holds"],
      this.body), this.slowest, this.busiest);
  private readonly lines = new Map<string, Sparkline>();
  private holdings: Record<string, Holdings> = {};
  readonly poll = new Poll(holdingsEveryMs, async () => {
    this.holdings = ((await get("/holdings")) as Record<string, Holdings> | undefined) ?? {};
    const loads = ((await get("/busiest")) as {services: Busiest[]} | undefined)?.services ?? [];
    this.busiest.replaceChildren(...loads.map((load) => h("p", {class: "hint"}, describeBusiest(load))));
  });

  constructor(private readonly curves: Curves) {}

  update(view: View): void {
    const names = new Set(view.nodes.flatMap((node) => Object.keys(node.load?.services ?? {})));
    say(this.span, `curves show the last ${duration(this.curves.spanMs / 1000)}`);
    say(this.slowest, describeSlowest(view));
    rows(this.body, [...names].map((name) => ({name})), "No node serves yet.", ({name}) => {
      const traffic = trafficOfCluster(view, name), holdings = this.holdings[name];
      return [name, "", short(traffic.requests_s), wrongUnlessZero(traffic.errors_s), milliseconds(traffic.median_ms),
              milliseconds(traffic.slow_ms), bytes(traffic.received_bytes_s), bytes(traffic.sent_bytes_s),
              traffic.loop_percent.toFixed(1), wrongUnlessZero(view.leaderless[name] ?? 0),
              holdings ? describe(holdings) : "–"];
    });
    [...names].forEach((name, i) => {
      if (!this.lines.has(name)) this.lines.set(name, new Sparkline());
      const line = this.lines.get(name)!;
      line.draw(this.curves.of("service", name), this.curves.spanMs);
      this.body.rows[i]!.cells[1]!.append(line.element);
    });
  }
}
