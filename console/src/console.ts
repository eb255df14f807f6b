// The console: puts the parts together and hands each what the node pushes.
import {ChangePanel} from "./change";
import {Curves, type Histories} from "./curves";
import {DatacenterPanel} from "./datacenters";
import {h, options, put, say, time} from "./dom";
import {Levels} from "./levels";
import {get, Live} from "./live";
import {byMachine, type MachineView} from "./machines";
import type {ClusterEvent, Keyspace, Message, View} from "./model";
import {askAndAct, Nodes} from "./nodes";
import {makePages} from "./pages";
import {Services} from "./services";
import {Sky} from "./sky";

const eventsMax = 100;

const title = h("span", {class: "cluster"});
const summary = h("p", {class: "summary"});
const banner = h("div", {class: "banner", role: "alert", hidden: true});
const problem = h("div", {class: "banner problem", role: "alert", hidden: true});
const warnings = h("div", {class: "warnings", role: "alert", hidden: true});
const events = h("ol", {class: "events", tabindex: 0, "aria-live": "polite", "aria-label": "Events"},
                 h("li", {class: "hint"}, "Nothing has happened yet."));
const chosen = h("select", {id: "keyspace"});

let hideProblem = 0;
function complain(text: string | undefined): void {
  if (!text) return;
  say(problem, text);
  problem.hidden = false;
  clearTimeout(hideProblem);
  hideProblem = window.setTimeout(() => (problem.hidden = true), 6000);
}
const curves = new Curves();
const services = new Services(curves);
const nodes = new Nodes(curves, complain);
const datacenters = new DatacenterPanel();
const change = new ChangePanel(async (node) => complain(await askAndAct(node, "cancel")));
const add = h("button", {type: "button", class: "add", hidden: true});
add.addEventListener("click", async () => complain(await askAndAct("new", "add", view?.hasCores ? "add-machine" : "add")));
const sky = new Sky((id) => nodes.mark(id));
const levels = new Levels();
const pages = makePages(complain);

let view: MachineView | undefined;
let newest = 0;

function showEvents(news: ClusterEvent[]): void {
  // A node that was started again counts from one.
  if (news.length > 0 && news[news.length - 1]!.number < newest) newest = 0;
  const unknown = news.filter((event) => event.number > newest);
  if (unknown.length === 0) return;
  newest = unknown[unknown.length - 1]!.number;
  events.querySelector(".hint")?.remove();
  for (const event of unknown) events.prepend(h("li", {class: event.kind}, time(event.at_ms), event.text));
  while (events.childElementCount > eventsMax) events.lastElementChild!.remove();
}

async function loadHistory(): Promise<void> {
  const histories = (await get("/history")) ?? {};
  curves.remember(histories as Histories, view!.machines);
}

function showView(ofNodes: View): void {
  // The history is by node, and only a view tells the nodes' machines.
  if (!view) void loadHistory();
  const news = byMachine(ofNodes);
  const noun = news.hasCores ? "machine" : "node";
  view = news;
  say(title, news.cluster === "asterism" ? "" : news.cluster);
  const up = news.machines.filter(({state}) => state === "up" || state === "leaving").length;
  const members = news.machines.filter(({state}) => state !== "joining").length;
  say(summary, `${up} of ${members} ${noun}s up · ${news.shards} shards · seen from ${news.self}`);
  say(warnings, news.warnings.join("\n"));
  warnings.hidden = news.warnings.length === 0;
  curves.add(news);
  services.update(ofNodes);
  for (const {page} of pages) page.setView?.(ofNodes);
  sky.setView(news);
  nodes.update(news);
  datacenters.update(news);
  change.update(news);
  legend.classList.toggle("changing", news.change !== undefined);
  say(add, `Add a ${noun}`);
  put(add, "aria-label", `Add a ${noun}`);
  add.hidden = !news.local;
  add.disabled = news.change !== undefined;
  levels.setView(ofNodes);
  // Below many cards the events would be hard to find.
  const column = news.machines.length > 4 ? left : right;
  if (eventsPanel.parentElement !== column) column.append(eventsPanel);
}

function showSchema(keyspaces: Keyspace[]): void {
  for (const {page} of pages) page.setSchema?.(keyspaces);
  const names = keyspaces.map((keyspace) => keyspace.name);
  const before = chosen.value;
  options(chosen, names.length > 0 ? names : [""]);
  if (chosen.value !== before || before === "") choose();
}

function choose(): void {
  live.choose(chosen.value);
}

function receive(message: Message): void {
  if (message.type === "view") showView(message);
  else if (message.type === "schema") showSchema(message.keyspaces);
  else if (message.type === "events") showEvents(message.events);
  else if (message.keyspace === chosen.value) {
    sky.setShards(message.shards);
    levels.set(message.keyspace, message.shards);
  }
}

function setOpen(open: boolean): void {
  document.body.classList.toggle("stale", !open);
  if (banner.hidden === open) return;
  banner.hidden = open;
  if (open) return;
  const others = view?.machines.filter(({name}) => name !== view!.self) ?? [];
  banner.replaceChildren(`${view ? view.self : "This node"} does not answer. `, others.length > 0 && "Go on at " || "",
    ...others.flatMap((node, i) => [i > 0 ? " · " : "",
      h("a", {href: `${location.protocol}//${node.address}:${node.http}/${location.hash}`}, node.name)]));
}

const tabs = new Map<string, HTMLAnchorElement>();
for (const {name, label} of [pages[0]!, {name: "cluster", label: "Cluster"}, ...pages.slice(1)])
  tabs.set(name, h("a", {href: `#${name}`}, label));

const legend = h("p", {class: "legend"}, h("span", {class: "full"}, "all replicas live"),
  h("span", {class: "some"}, "a quorum"), h("span", {class: "few"}, "fewer"), h("span", {class: "none"}, "none"),
  h("span", {class: "moves"}, "copying"), h("span", {class: "settles"}, "settling"));
const eventsPanel = h("section", {class: "panel events-section"}, h("h2", {}, "Events"), events);
const left = h("div", {class: "column"},
  h("section", {class: "panel constellation", "aria-label": "Constellation"},
    h("div", {class: "head"}, h("label", {for: "keyspace"}, "Shards of"), chosen), sky.element,
    legend),
  h("section", {class: "panel"}, h("h2", {}, "What clients get"), levels.element));
const right = h("div", {class: "column"}, datacenters.element,
  h("section", {class: "nodes-section", "aria-label": "All nodes"}, nodes.element, add), eventsPanel);
const clusterPage = h("main", {class: "cluster-page"}, services.element, left, right);
const mains = new Map([["cluster", clusterPage]]);
for (const {name, page, mainClass} of pages) mains.set(name, h("main", {class: mainClass}, page.element));

function route(): void {
  const [, asked, place] = /^#(\w*)\/?(.*)$/.exec(location.hash) ?? ["", "", ""];
  const page = mains.has(asked!) ? asked! : "start";
  for (const [name, main] of mains) main.hidden = name !== page;
  services.poll.show(page === "cluster");
  for (const entry of pages) entry.page.show?.(entry.name === page, place!);
  for (const [name, tab] of tabs) put(tab, "aria-current", name === page ? "page" : "false");
}

document.getElementById("app")!.replaceChildren(
  h("header", {class: "top"},
    h("h1", {}, h("img", {src: "/icon.svg", alt: "", width: 26, height: 26}), "Asterism", title),
    h("nav", {"aria-label": "Pages"}, ...tabs.values()), summary),
  h("div", {class: "banner loads", role: "status"}, "Loading…"), banner, problem, warnings, change.element, ...mains.values());
chosen.addEventListener("change", choose);
window.addEventListener("hashchange", route);
route();
const live = new Live(receive, setOpen);
