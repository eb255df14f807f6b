// PostgreSQL's instances, databases and queries; switching over, cancelling a query, and creating a database.
import {clients} from "./clients";
import {confirmed, decoded, facts, form, h, options, panel, replace, rows, say, table, time} from "console/src/dom";
import {ask, Poll} from "console/src/live";
import {bytes, duration, milliseconds, short} from "console/src/model";
import {DatabaseShards, type Sharded} from "./databases_shards";
import {DatabaseTables} from "./databases_tables";

const everyMs = 2000;

interface Server {
  node: string;
  role: "primary" | "standby" | "starting" | "off" | "down";
  sessions?: number;
  lag_bytes?: number;
  trouble?: string;
}
interface Instance {
  name: string;
  version: string;
  restoring: boolean;
  base_bytes: number;
  wal_bytes: number;
  restorable_since?: string;
  trouble?: string;
  servers: Server[];
}
interface Status {
  instances: Instance[];
  sharded?: Sharded[];
  change?: {what: string; step: string};
}
interface Listing {
  databases: {name: string; instance: string; owner: string; bytes: number; sessions: number; hidden: boolean}[];
  /** Instances that did not answer. */
  unavailable?: string[];
}
interface Running {
  pid: number;
  database: string | null;
  user: string | null;
  state: string;
  wait: string | null;
  seconds: number;
  query: string;
}
interface Queries {
  running: Running[];
  slowest: {database: string | null; calls: number; mean_ms: number; total_ms: number; query: string}[];
}

function note(): HTMLElement {
  return h("p", {class: "note bad", role: "status"});
}
function wrong(text: string | undefined): HTMLElement | string {
  return text ? h("span", {class: "wrong"}, text) : "";
}
function hasPrimary({servers}: Instance): boolean {
  return servers.some(({role}) => role === "primary");
}
function troubleOf(instance: Instance): string {
  if (instance.trouble) return instance.trouble;
  if (instance.restoring) return "a restore has not ended";
  return hasPrimary(instance) ? "" : "no primary";
}

export class DatabasesPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly statusNote = note();
  private readonly change = h("p", {class: "note change", role: "status"});
  private readonly instances = h("tbody");
  private readonly listNote = note();
  private readonly databases = h("tbody");
  private readonly newName = h("input", {id: "database-name", placeholder: "shop", required: true, autocomplete: "off", spellcheck: "false"});
  private readonly newOwner = h("input", {id: "database-owner", placeholder: "postgres", autocomplete: "off", spellcheck: "false"});
  private readonly newInstance = h("select", {id: "database-instance"});
  private readonly creation = h("button", {}, "Create");
  private readonly tables = new DatabaseTables();
  private readonly shards = new DatabaseShards();
  private readonly title = h("h2");
  private readonly about = h("div");
  private readonly servers = h("tbody");
  private readonly queriesNote = note();
  private readonly running = h("tbody");
  private readonly slowest = h("tbody");
  private readonly serversPanel = h("section", {class: "panel", "aria-label": "Servers", hidden: true}, this.title, this.about,
    table("servers stacked", ["node", "role", "connections", "lag", "trouble", ""], this.servers));
  private readonly queryPanels = [
    panel("Running queries", this.queriesNote,
      table("running stacked", ["query", "database", "user", "state", "waits for", "time", ""], this.running)),
    panel("Slowest queries", table("slowest stacked", ["query", "database", "calls", "mean", "total"], this.slowest))];
  // The lists wait for primaries, so they must not hold up the status, which says that one is missing.
  private readonly statusPoll = new Poll(everyMs, () => this.refreshStatus());
  private readonly listPoll = new Poll(everyMs, () => this.refreshList());
  /** Runs only while the chosen instance has a primary. */
  private readonly queriesPoll = new Poll(everyMs, () => this.refreshQueries());
  private shown = false;
  private chosen = "main";

  constructor(private readonly complain: (text: string | undefined) => void) {
    options(this.newInstance, [this.chosen]);
    for (const each of this.queryPanels) each.hidden = true;
    this.element = h("div", {class: "service databases-page"},
      panel("Instances", this.statusNote, this.change,
        table("instances stacked", ["instance", "version", "primary", "standbys", "connections", "trouble"], this.instances)),
      panel("Databases",
        form(() => this.create(), h("label", {for: this.newName.id}, "Name"), this.newName,
          h("label", {for: this.newOwner.id}, "Owner"), this.newOwner,
          h("label", {for: this.newInstance.id}, "Instance"), this.newInstance, this.creation),
        this.listNote, table("databases stacked", ["database", "instance", "owner", "size", "connections"], this.databases)),
      this.shards.element, ...this.tables.panels, this.serversPanel, ...this.queryPanels);
  }

  show(shown: boolean, place: string): void {
    this.chosen = decoded(place) || "main";
    this.shown = shown;
    this.queriesPoll.show(false);
    this.statusPoll.show(shown);
    this.statusPoll.now();
    this.listPoll.show(shown);
    this.tables.show(shown);
  }

  private async refreshStatus(): Promise<void> {
    const {error, instances, sharded = [], change} = await ask<Partial<Status>>("/databases/status", {});
    say(this.statusNote, error ?? "");
    if (!instances) return;
    this.shards.show(sharded);
    say(this.change, change ? `In progress: ${change.what} (${change.step})` : "");
    rows(this.instances, instances, "PostgreSQL does not run yet: the first login at its port starts it.", (instance) => {
      const nodes = (role: string) => instance.servers.filter((server) => server.role === role).map(({node}) => node).join(", ");
      return [h("a", {href: `#databases/${encodeURIComponent(instance.name)}`}, instance.name), String(instance.version),
              nodes("primary"), nodes("standby"), String(instance.servers.reduce((sum, {sessions}) => sum + (sessions ?? 0), 0)),
              wrong(troubleOf(instance))];
    });
    if (instances.length > 0) options(this.newInstance, instances.map(({name}) => name));
    const chosen = instances.find(({name}) => name === this.chosen);
    const hasQueries = chosen !== undefined && hasPrimary(chosen);
    this.serversPanel.hidden = !chosen;
    for (const each of this.queryPanels) each.hidden = !hasQueries;
    this.queriesPoll.show(this.shown && hasQueries);
    if (chosen) this.showServers(chosen);
  }

  private showServers({name: instance, base_bytes, wal_bytes, restorable_since, servers}: Instance): void {
    say(this.title, `Servers of ${instance}`);
    replace(this.about, facts(["stored", `a base backup of ${bytes(base_bytes)}, and ${bytes(wal_bytes)} of WAL`],
                              ["restorable since", restorable_since && time(Date.parse(restorable_since))]));
    rows(this.servers, servers.map((server) => ({name: `${instance}/${server.node}`, server})), "", ({server}) => {
      const {node, role, sessions, lag_bytes, trouble} = server;
      const onclick = () => void this.switchOver(instance, node);
      return [node, role === "down" ? wrong(role) : role, String(sessions ?? ""),
              lag_bytes === undefined ? "" : bytes(lag_bytes), wrong(trouble),
              role === "standby" ? h("button", {type: "button", "aria-label": `Switch over to ${node}`, onclick}, "Switch over") : ""];
    });
  }

  private async refreshList(): Promise<void> {
    const {error, databases, unavailable} = await ask<Partial<Listing>>("/databases/list", {});
    say(this.listNote, error ?? (unavailable?.length ? `The databases of ${unavailable.join(", ")} are missing: no primary answers.` : ""));
    if (!databases) return;
    this.tables.offer(databases.filter(({hidden}) => !hidden).map(({name}) => name));
    const items = databases.map((database) => ({name: `${database.instance}/${database.name}`, database}));
    rows(this.databases, items, "There are no databases.", ({database}) => [
      database.name, database.hidden ? `${database.instance} (hidden: the name leads to another instance)` : database.instance,
      database.owner, bytes(database.bytes), String(database.sessions)]);
  }

  private async refreshQueries(): Promise<void> {
    const instance = this.chosen;
    const {error, running = [], slowest = []} = await ask<Partial<Queries>>("/databases/queries", {instance});
    if (instance !== this.chosen) return;
    say(this.queriesNote, error ?? "");
    const sessions = running.map((session) => ({name: `${instance}/${session.pid}`, session}));
    rows(this.running, sessions, error ? "" : "No query runs on the primary.", (item) => {
      const {pid, query, database, user, state, wait, seconds} = item.session;
      const onclick = () => void this.cancel(instance, item.session);
      return [h("code", {}, query), database ?? "", user ?? "", state, wait ?? "", duration(seconds),
              h("button", {type: "button", "aria-label": `Cancel the query of process ${pid}`, onclick}, "Cancel")];
    });
    rows(this.slowest, slowest.map((each, i) => ({name: String(i), ...each})), error ? "" : "No query has ended yet.", (each) => [
      h("code", {}, each.query), each.database ?? "", short(each.calls), milliseconds(each.mean_ms), milliseconds(each.total_ms)]);
  }

  /** Yields whether the cluster has done it. */
  private async act(route: string, body: object): Promise<boolean> {
    const {error} = await ask(`/databases/${route}`, body);
    this.complain(error);
    for (const poll of [this.statusPoll, this.listPoll, this.queriesPoll]) poll.now();
    return !error;
  }

  private async create(): Promise<void> {
    const owner = this.newOwner.value.trim() || undefined;
    this.creation.disabled = true;
    if (await this.act("create", {database: this.newName.value.trim(), instance: this.newInstance.value, owner})) this.newName.value = "";
    this.creation.disabled = false;
  }

  private async switchOver(instance: string, node: string): Promise<void> {
    if (await confirmed(`Make ${node} the primary of ${instance}?`, "All sessions of this instance will end.", "Switch over"))
      await this.act("switchover", {instance, node});
  }

  private async cancel(instance: string, {pid, query, state}: Running): Promise<void> {
    const detail = state === "active" ? query.slice(0, 200) : "Its session is idle in a transaction, and will end.";
    if (await confirmed(`Cancel the query of process ${pid}?`, detail, "Cancel the query"))
      await this.act("cancel-query", {instance, pid});
  }
}
