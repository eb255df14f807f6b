// One card for each machine: its state, its curves, and what can be done to it in a local cluster.
import {Sparkline, type Curves} from "./curves";
import {confirmed, h, put, say} from "./dom";
import {act} from "./live";
import {type Machine, type MachineView} from "./machines";
import {bytes, count, duration, hue, milliseconds, short, type Traffic} from "./model";

/** Either of two opposite actions, whichever makes sense now. */
class Toggle {
  readonly element = h("button", {type: "button"});
  private action = "";
  /** Faults happen without a question only in a trial. */
  trial = true;
  constructor(private readonly node: string, onError: (text: string) => void) {
    this.element.addEventListener("click", async () => {
      this.element.classList.add("busy");
      const asks = this.action in questions && !(this.trial && faults.includes(this.action));
      const error = await (asks ? askAndAct : act)(this.node, this.action);
      this.element.classList.remove("busy");
      if (error) onError(error);
    });
  }
  set(action: string, possible: boolean, why = ""): void {
    const label = action === "cut-off" ? "Cut off" : action === "cancel" ? "Turn back" : action[0]!.toUpperCase() + action.slice(1);
    this.action = action;
    say(this.element, label);
    put(this.element, "aria-label", `${label} ${this.node}`);
    put(this.element, "data-action", action);
    this.element.disabled = !possible;
    put(this.element, "title", why);
  }
}

const faults = ["kill", "freeze", "cut-off"];
const questions: Record<string, [question: string, detail: string, yes: string]> = {
  kill: ["Kill {}?", "Its process ends at once, and its clients lose their connections.", "Kill it"],
  freeze: ["Freeze {}?", "It answers no request until it is thawed.", "Freeze it"],
  "cut-off": ["Cut {} off?", "It reaches no other node until it is healed.", "Cut it off"],
  decommission: ["Shall {} leave the cluster?", "Its shards move to the other nodes, then its process ends. Until then it can be turned back.", "Let it leave"],
  remove: ["Remove {}, which is down?", "Its shards come from the other replicas. Data that only it stored is lost.", "Remove it"],
  cancel: ["Turn the change of {} back?", "Shards that have moved move back.", "Turn it back"],
  add: ["Add a node?", "One more process starts on this machine, and some shards of each node move to it.", "Add it"],
  "add-machine": ["Add a machine?", "Its processes start on this computer, and some shards of each machine move to it.", "Add it"],
};

/** Acts on a node after a question. Returns the error, if any. */
export async function askAndAct(node: string, action: string, questionKey: string = action): Promise<string | undefined> {
  const [question, detail, yes] = questions[questionKey]!;
  return (await confirmed(question.replace("{}", node), detail, yes)) ? act(node, action) : undefined;
}

/** How many writes wait on the others for a machine. */
function lag(machine: Machine, view: MachineView): number {
  const waiting = view.machines.flatMap((other) => machine.nodes.map(({id}) => other.load?.hints_for?.[id] ?? 0));
  return waiting.reduce((sum, hints) => sum + hints, 0);
}

/** How many shards come to a machine, or go from it. */
function moving(machine: Machine, view: MachineView, end: "from" | "to"): number {
  return (view.moves ?? []).reduce((sum, move) => sum + (move[end] === machine.id ? move.copying + move.settling : 0), 0);
}

function describeFlow({errors_s, received_bytes_s, sent_bytes_s}: Traffic): string {
  return `${short(errors_s)} errors/s · ${bytes(received_bytes_s)}/s in · ${bytes(sent_bytes_s)}/s out`;
}

function describeCores({cores, coresDown}: Machine): string {
  return coresDown > 0 && coresDown < cores ? `${coresDown} of ${cores} cores down` : count(cores, "core");
}

class Card {
  readonly element: HTMLElement;
  private readonly state = h("span", {class: "state"});
  private readonly place = h("span", {class: "place"});
  private readonly rate = h("b");
  private readonly slow = h("b");
  private readonly rateLine = new Sparkline();
  private readonly slowLine = new Sparkline();
  private readonly flow = h("p", {class: "flow"});
  private readonly facts = h("p", {class: "facts"});
  private readonly copies = h("p", {class: "facts copies"});
  private readonly actions = h("div", {class: "actions", role: "group"});
  private readonly toggles: Toggle[];

  constructor(machine: Machine, private readonly curves: Curves, onError: (text: string) => void) {
    this.toggles = [0, 1, 2, 3].map(() => new Toggle(machine.name, onError));
    // Until the supervisor has said how the process is.
    ["kill", "freeze", "cut-off", "decommission"].forEach((action, i) => this.toggles[i]!.set(action, false));
    this.actions.append(...this.toggles.map((toggle) => toggle.element));
    put(this.actions, "aria-label", `Try with ${machine.name}`);
    this.element = h("li", {class: "card", "data-node": machine.name},
      h("header", {}, h("span", {class: "dot", "aria-hidden": "true"}), h("h3", {}, machine.name), this.state, this.place),
      h("div", {class: "lines"},
        h("div", {}, h("span", {class: "label"}, "requests"), this.rate, this.rateLine.element),
        h("div", {}, h("span", {class: "label"}, "p99 latency"), this.slow, this.slowLine.element)),
      this.flow, this.facts, this.copies, this.actions);
    this.element.style.setProperty("--hue", String(hue(machine.id)));
  }

  update(machine: Machine, view: MachineView): void {
    const load = machine.load, traffic = load?.traffic;
    put(this.element, "data-state", machine.state);
    const process = machine.process;
    const notes = [machine.state];
    if (process?.state === "frozen") notes.push("frozen");
    if (process?.cut_off) notes.push("cut off");
    say(this.state, notes.join(", "));
    const place = [machine.address, `${machine.datacenter}/${machine.rack}`];
    if (view.hasCores) place.push(describeCores(machine));
    say(this.place, place.join(" · "));
    say(this.rate, traffic ? short(traffic.requests_s) + "/s" : "–");
    say(this.slow, milliseconds(traffic?.slow_ms ?? 0));
    this.rateLine.draw(this.curves.of("requests", machine.name), this.curves.spanMs);
    this.slowLine.draw(this.curves.of("latency", machine.name), this.curves.spanMs);
    say(this.flow, load?.traffic ? describeFlow(load.traffic) : "");
    const facts: string[] = [];
    if (machine.name === view.leader) facts.push("leads the metadata log");
    if (load?.resident_bytes !== undefined) facts.push(bytes(load.resident_bytes));
    if (load?.uptime_s !== undefined) facts.push(`up for ${duration(load.uptime_s)}`);
    if (load?.connections) facts.push(load.connections === 1 ? "1 client" : `${load.connections} clients`);
    say(this.facts, facts.join(" · "));
    say(this.copies, this.describeCopies(machine, view));
    this.actions.hidden = !view.local;
    this.offer(machine, view);
  }

  /** Its replicas' missing writes, comparison progress and moves. */
  private describeCopies(machine: Machine, view: MachineView): string {
    const facts: string[] = [], load = machine.load, compared = load?.comparison;
    const comes = moving(machine, view, "to"), goes = moving(machine, view, "from"), behind = lag(machine, view);
    if (comes > 0) facts.push(`${count(comes, "shard")} still ${comes === 1 ? "comes" : "come"}`);
    if (goes > 0) facts.push(`${count(goes, "shard")} still ${goes === 1 ? "goes" : "go"}`);
    if (behind > 0) facts.push(`${count(behind, "write")} behind`);
    else if (machine.state === "up" && view.machines.length > 1) facts.push("no lag");
    if (load?.hints) facts.push(`keeps ${count(load.hints, "hint")} for others`);
    if (compared && compared.shards > 0)
      facts.push(`compared ${compared.compared} of ${count(compared.shards, "shard")}` +
                 (compared.last_s === undefined ? "" : `, last ${duration(compared.last_s)} ago`));
    if (load?.repaired) facts.push(count(load.repaired, "repair"));
    return facts.join(" · ");
  }

  private offer(machine: Machine, view: MachineView): void {
    const process = machine.process, trial = view.machines.every((other) => /^(127\.|::1$)/.test(other.address));
    for (const toggle of this.toggles) toggle.trial = trial;
    if (!process) return void this.toggles.forEach((toggle) => (toggle.element.disabled = true));
    const alive = process.state !== "down", frozen = process.state === "frozen";
    this.toggles[0]!.set(alive ? "kill" : "start", process.state !== "starting");
    this.toggles[1]!.set(frozen ? "thaw" : "freeze", alive);
    this.toggles[2]!.set(process.cut_off ? "heal" : "cut-off", alive && !frozen && !process.adopted,
                         process.adopted ? "Only nodes that asterism up started can be cut off" : "");
    const change = view.change, mine = change?.node === machine.name && !change.cancelled;
    this.toggles[3]!.set(mine ? "cancel" : alive ? "decommission" : "remove",
                         mine || (!change && view.machines.length > 1 && !frozen && !process.cut_off));
  }
}

export class Nodes {
  readonly element = h("ul", {class: "nodes", "aria-label": "Nodes"});
  private readonly cards = new Map<number, Card>();

  constructor(private readonly curves: Curves, private readonly onError: (text: string) => void) {}

  update(view: MachineView): void {
    for (const machine of view.machines) {
      let card = this.cards.get(machine.id);
      if (!card) {
        this.cards.set(machine.id, (card = new Card(machine, this.curves, this.onError)));
        this.element.append(card.element);
      }
      card.update(machine, view);
    }
    for (const [id, card] of this.cards)
      if (!view.machines.some((machine) => machine.id === id)) {
        card.element.classList.add("gone");
        setTimeout(() => card.element.remove(), 900);
        this.cards.delete(id);
      }
  }

  mark(id: number | undefined): void {
    for (const [own, card] of this.cards) card.element.classList.toggle("picked", own === id);
  }
}
