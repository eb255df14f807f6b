// Applications: where each runs, its tree of processes with their mailboxes, and its latest lines.
import {clients} from "./clients";
import {asked, confirmed, facts, h, panel, replace, rows, say, table, time} from "console/src/dom";
import {ask, get, Poll, post} from "console/src/live";

const everyMs = 1000, linesShown = 20, keysShown = 10;

interface Application {
  name: string;
  state: string;
  node: string;
  version: number;
  error: string;
  state_keys: number;
  has_objects?: boolean;
}
interface Objects {
  objects?: number;
  timers: number;
  bytes: number;
  keys: string[];
}
interface Process {
  pid: number;
  parent: number;
  name: string;
  mailbox: number;
}
interface Inspected {
  instance?: {processes: number; memory_bytes: number; tree: Process[]};
  lines?: {time_us: number; node: string; error: boolean; text: string}[];
  error?: string;
}

/** A process whose parent has exited is shown at the top. */
function tree(all: Process[], level: Process[]): HTMLElement {
  return h("ul", {}, ...level.map((process) => {
    const children = all.filter((each) => each.parent === process.pid);
    return h("li", {}, `${process.name || "process"} <${process.pid}>, mailbox ${process.mailbox}`,
      children.length > 0 && tree(all, children));
  }));
}

export class ApplicationsPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly applications = h("tbody");
  private readonly peers = h("p", {class: "hint"});
  private readonly detail = h("section", {class: "panel", "aria-label": "Application", hidden: true});
  private readonly poll = new Poll(everyMs, () => this.ask());
  private place = "";

  constructor(private readonly complain: (text: string | undefined) => void) {
    this.element = h("div", {class: "service applications"},
      panel("Applications", this.note,
        table("applications stacked", ["name", "state", "node", "version", "saved keys", "actions"], this.applications), this.peers),
      this.detail);
  }

  /** `place`: the application whose processes are shown. */
  show(shown: boolean, place: string): void {
    if (shown && place !== this.place) {
      this.place = place;
      this.poll.now();
    }
    this.poll.show(shown);
  }

  private async ask(): Promise<void> {
    const listed = await get("/applications") as {applications: Application[]; erlang_nodes: string[]} | undefined;
    say(this.note, listed ? "" : "The node does not answer, or runs no applications.");
    if (!listed) return;
    rows(this.applications, listed.applications, "None yet: asterism app deploy FILE.lua runs one.", (each) => [
      h("a", {href: `#applications/${each.name}`}, each.name), each.error ? `${each.state}: ${each.error}` : each.state, each.node, String(each.version),
      String(each.state_keys), this.buttons(each)]);
    say(this.peers, `Erlang nodes connected to this node: ${listed.erlang_nodes.join(", ") || "none"}`);
    const name = this.place;
    const found: Inspected | undefined = name ? await post("/applications/inspect", {name}).catch(() => undefined) : undefined;
    const hasObjects = listed.applications.some((each) => each.name === name && each.has_objects);
    const objects: Objects | undefined = hasObjects ? await post("/applications/objects", {name}).catch(() => undefined) : undefined;
    if (name !== this.place) return;
    this.detail.hidden = !found;
    if (found) this.showDetail(name, found, objects);
  }

  private showDetail(name: string, {instance, lines = [], error}: Inspected, objects?: Objects): void {
    const all = instance?.tree ?? [];
    const lineRows = (errors: boolean) => h("tbody", {}, ...lines.filter((line) => line.error === errors).slice(-linesShown)
      .reverse().map((line) => h("tr", {}, h("td", {}, time(line.time_us / 1000)),
        h("td", {}, line.node), h("td", {}, ...line.text.split("\n").map((part) => h("div", {}, part))))));
    const content = h("div", {}, h("h2", {}, name), error && h("p", {class: "note bad"}, error),
      instance && facts(["processes", String(instance.processes)], ["memory", `${Math.ceil(instance.memory_bytes / 1024)} KiB`]),
      objects?.objects !== undefined && facts(["objects", String(objects.objects)], ["timers", String(objects.timers)],
        ["saved", `${Math.ceil(objects.bytes / 1024)} KiB`], ["first keys", objects.keys.slice(0, keysShown).join(", ")]),
      h("div", {class: "tree"}, tree(all, all.filter((process) => !all.some((each) => each.pid === process.parent)))),
      table("errors", ["time", "node", "latest errors"], lineRows(true)),
      table("lines", ["time", "node", "latest output"], lineRows(false)));
    replace(this.detail, content);
  }

  private buttons(application: Application): HTMLElement {
    const {name} = application;
    const button = (label: string, onclick: () => Promise<void>) => h("button", {"aria-label": `${label} ${name}`, onclick}, label);
    if (application.state === "stopped" || application.state === "failed")
      return h("span", {}, button("Start", () => this.change("start", {name})));
    return h("span", {}, button("Move", async () => {
      const node = await asked(`Move ${name}?`, "To the node", application.node, "Move");
      if (node) await this.change("move", {name, node});
    }), " ", button("Stop", async () => {
      if (await confirmed(`Stop ${name}?`, "Its processes end. Its saved state is kept.", "Stop")) await this.change("stop", {name});
    }));
  }

  private async change(action: string, body: object): Promise<void> {
    const answer = await ask(`/applications/${action}`, body);
    this.complain(answer.name ? undefined : answer.error);
    this.poll.now();
  }
}
