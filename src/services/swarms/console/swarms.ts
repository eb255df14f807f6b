// The cluster's torrents: their pieces, speed and peers; seeding a path, fetching a link, and stopping.
import {clients} from "./clients";
import {confirmed, facts, form, h, panel, put, replace, rows, say, svg, table} from "console/src/dom";
import {ask, Poll} from "console/src/live";
import {bytes} from "console/src/model";

const everyMs = 1000, makingEveryMs = 300;

interface Peer {
  node: string;
  address: string;
  client: string;
  encrypted: boolean;
  transport: string;
  pieces: number;
  upload_rate: number;
  download_rate: number;
}
interface Torrent {
  hash: string;
  name: string;
  magnet: string;
  folder: string;
  state: string;
  problem: string;
  bytes: number;
  done: number;
  pieces: number;
  /** A digit for each run of pieces: 0 none of them, 9 all. */
  map: string;
  nodes: number;
  uploaded: number;
  connections: number;
  upload_rate: number;
  download_rate: number;
  peers: Peer[];
}

function speed(of: Peer | Torrent): string {
  return `↑ ${bytes(of.upload_rate)}/s ↓ ${bytes(of.download_rate)}/s`;
}
function percent(part: number, whole: number): string {
  return `${whole > 0 ? Math.floor((part / whole) * 100) : 0} %`;
}
function field(id: string, placeholder: string): HTMLInputElement {
  return h("input", {id, class: "wide", placeholder, required: true, autocomplete: "off", spellcheck: "false"});
}

export class SwarmsPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly note = h("p", {class: "note", role: "status"});
  private readonly making = h("span", {class: "hint", role: "status"});
  private readonly path = field("seed-path", "/images/debian.iso");
  private readonly link = field("get-link", "magnet:?xt=urn:btih:…");
  private readonly into = field("get-into", "/downloads");
  private readonly torrents = h("tbody");
  private readonly title = h("h2");
  private readonly known = h("div");
  private readonly magnet: HTMLInputElement = h("input", {id: "magnet", class: "wide", readonly: true, onfocus: () => this.magnet.select()});
  private readonly map = svg("svg", {class: "piece-map", role: "img", width: "100%", height: 24, preserveAspectRatio: "none"});
  private readonly peers = h("tbody");
  private readonly details = h("section", {class: "panel", "aria-label": "Torrent", hidden: true}, this.title, this.map, this.known,
    h("p", {class: "create"}, h("label", {for: "magnet"}, "Magnet link"), this.magnet),
    table("swarm-peers", ["peer", "node", "client", "connection", "has", "speed"], this.peers));
  private readonly poll = new Poll(everyMs, () => this.refresh());
  private chosen = "";

  constructor(private readonly complain: (text: string | undefined) => void) {
    this.element = h("div", {class: "service swarms"}, panel("Torrents", this.note,
      form(() => this.seed(), h("label", {for: "seed-path"}, "Path in the cluster"), this.path,
        h("button", {class: "primary"}, "Seed"), this.making),
      form(() => this.fetch(), h("label", {for: "get-link"}, "Link to fetch"), this.link, h("label", {for: "get-into"}, "Into"),
        this.into, h("button", {}, "Fetch")),
      table("torrents stacked", ["name", "state", "size", "peers", "speed", ""], this.torrents)), this.details);
  }

  show(shown: boolean, place: string): void {
    this.chosen = place;
    this.poll.show(shown);
    this.poll.now();
  }

  private async refresh(): Promise<void> {
    const chosen = this.chosen;
    const all = await ask("/swarms/list", {});
    const torrents: Torrent[] = all.torrents ?? [];
    const one = torrents.some(({hash}) => hash === this.chosen) ? await ask("/swarms/list", {torrent: this.chosen}) : undefined;
    if (chosen !== this.chosen) return;
    put(this.note, "class", "note bad");
    say(this.note, all.error ?? "");
    rows(this.torrents, torrents.map((torrent) => ({name: torrent.hash, torrent})), "There are no torrents.", ({torrent}) => [
      h("a", {href: `#swarms/${torrent.hash}`}, torrent.name || torrent.hash),
      torrent.problem ? h("span", {class: "wrong"}, `${torrent.state}: ${torrent.problem}`)
        : torrent.state === "seeding" ? torrent.state : `${torrent.state} ${percent(torrent.done, torrent.bytes)}`,
      bytes(torrent.bytes), String(torrent.connections), speed(torrent),
      h("button", {type: "button", "aria-label": `Stop ${torrent.name}`, onclick: () => void this.stop(torrent)}, "Stop")]);
    this.details.hidden = !one?.torrents?.length;
    if (!this.details.hidden) this.showDetails(one.torrents[0]);
  }

  private showDetails(torrent: Torrent): void {
    say(this.title, torrent.name || torrent.hash);
    const known = facts(["hash", torrent.hash], ["folder", torrent.folder], ["pieces", String(torrent.pieces)],
                        ["nodes", String(torrent.nodes)], ["sent", bytes(torrent.uploaded)]);
    replace(this.known, known);
    if (this.magnet.value !== torrent.magnet) this.magnet.value = torrent.magnet;
    put(this.map, "viewBox", `0 0 ${Math.max(1, torrent.map.length)} 1`);
    put(this.map, "aria-label", `Map of pieces: ${percent(torrent.done, torrent.bytes)} are there`);
    this.map.replaceChildren(...[...torrent.map].map((digit, x) =>
      svg("rect", {x, width: 0.9, height: 1, fill: "currentColor", opacity: 0.12 + 0.88 * Number(digit) / 9})));
    rows(this.peers, torrent.peers.map((peer) => ({name: `${peer.node} ${peer.address}`, ...peer})), "No peer is connected.", (peer) => [
      peer.address, peer.node, peer.client, peer.encrypted ? `${peer.transport}, encrypted` : peer.transport,
      percent(peer.pieces, torrent.pieces), speed(peer)]);
  }

  private async seed(): Promise<void> {
    const begun = await ask("/swarms/make", {path: this.path.value, seed: true});
    let state = begun;
    while (!state.error && !state.magnet) {
      say(this.making, `Hashing: ${percent(state.hashed ?? 0, state.bytes ?? 0)}`);
      await new Promise((resolve) => setTimeout(resolve, makingEveryMs));
      state = await ask("/swarms/making", begun);
    }
    say(this.making, "");
    this.added(state, this.path);
  }

  private async fetch(): Promise<void> {
    this.added(await ask("/swarms/get", {magnet: this.link.value.trim(), into: this.into.value}), this.link);
  }

  private added(answer: {error?: string; hash?: string}, input: HTMLInputElement): void {
    this.complain(answer.error);
    if (answer.error) return;
    input.value = "";
    location.hash = `#swarms/${answer.hash}`;
  }

  private async stop(torrent: Torrent): Promise<void> {
    if (!await confirmed(`Stop ${torrent.name || torrent.hash}?`, "Its files stay where they are.", "Stop")) return;
    if (this.chosen === torrent.hash) {
      this.chosen = "";
      location.hash = "#swarms";
    }
    this.complain((await ask("/swarms/stop", {torrent: torrent.hash})).error);
    this.poll.now();
  }
}
