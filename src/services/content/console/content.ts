// Content of IPFS: names with their versions, pins and peers; committing a path, pinning a CID, and connecting a peer.
import {clients} from "./clients";
import {confirmed, decoded, form, h, panel, rows, say, table, time} from "console/src/dom";
import {ask, Poll} from "console/src/live";
import {bytes, count} from "console/src/model";

const everyMs = 2000;

interface Overview {
  error?: string;
  blocks: number;
  bytes: number;
  pin_count: number;
  /** Its port. */
  gateway: number;
  pins: {cid: string; name: string; direct: boolean; pinned_ms: number}[];
  names: {key: string; name: string; value: string; has_versions: boolean}[];
  peers: {id: string; address: string; agent: string; nodes: number; sent_bytes: number; received_bytes: number}[];
}
interface Version {
  cid: string;
  message: string;
  author: string;
  time_ms: number;
}
interface Field {
  /** The member of the request. */
  name: string;
  label: string;
  example: string;
  optional?: boolean;
}

function shortened(id: string): string {
  return id.length > 20 ? `${id.slice(0, 8)}…${id.slice(-8)}` : id;
}

export class ContentPage {
  readonly clients = clients;
  readonly element: HTMLElement;
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly totals = h("p", {class: "hint"});
  private readonly names = h("tbody");
  private readonly title = h("p", {class: "hint"});
  private readonly versions = h("tbody");
  private readonly history = panel("Versions", this.title, table("versions stacked", ["version", "time", "author", "message"], this.versions));
  private readonly pins = h("tbody");
  private readonly peers = h("tbody");
  private readonly poll = new Poll(everyMs, () => this.refresh());
  private chosenKey = "";
  private gatewayPort = 0;

  constructor(private readonly complain: (text: string | undefined) => void) {
    this.history.hidden = true;
    this.element = h("div", {class: "service content"},
      panel("Names", this.note,
        this.form("commit", "Publish", {name: "path", label: "Path in the cluster", example: "/site"},
                  {name: "message", label: "Message", example: "First version", optional: true}),
        h("p", {class: "hint"}, "Whoever knows a name or a CID can read its content, without a login."),
        table("names stacked", ["key", "name", "leads to"], this.names)),
      this.history,
      panel("Pins", this.totals,
        this.form("pin", "Pin", {name: "cid", label: "CID", example: "bafy…"},
                  {name: "name", label: "Name of the pin", example: "photos", optional: true}),
        table("pins stacked", ["CID", "name", "kind", "since", ""], this.pins)),
      panel("Peers", this.form("connect", "Connect", {name: "address", label: "Address", example: "/ip4/10.0.0.7/tcp/4001"}),
        table("ipfs-peers stacked", ["peer", "address", "program", "nodes", "sent", "received"], this.peers)));
  }

  show(shown: boolean, place: string): void {
    this.chosenKey = decoded(place);
    this.poll.show(shown);
    this.poll.now();
  }

  private form(route: string, action: string, ...fields: Field[]): HTMLElement {
    const inputs = fields.map(({name, example, optional}) =>
      h("input", {id: `${route}-${name}`, name, placeholder: example, required: !optional, autocomplete: "off", spellcheck: "false"}));
    const button = h("button", {}, action), working = h("span", {class: "hint", role: "status"});
    const submit = async () => {
      button.disabled = true;
      say(working, "Working…");
      const answer = await ask(`/content/${route}`, Object.fromEntries(inputs.map((input) => [input.name, input.value.trim()])));
      button.disabled = false;
      say(working, "");
      this.complain(answer.error);
      if (answer.error) return;
      for (const input of inputs) input.value = "";
      if (answer.key) location.hash = `#content/${encodeURIComponent(answer.key)}`;
      this.poll.now();
    };
    const labelled = fields.flatMap(({label}, i) => [h("label", {for: inputs[i]!.id}, label), inputs[i]!]);
    return form(submit, ...labelled, button, working);
  }

  /** The gateway is another origin, since it serves users' HTML. */
  private link(path: string, id: string): HTMLElement {
    const href = `${location.protocol}//${location.hostname}:${this.gatewayPort}${path}`;
    return h("a", {href, title: id, target: "_blank", rel: "noopener noreferrer"}, shortened(id));
  }

  private async refresh(): Promise<void> {
    const key = this.chosenKey;
    const overview: Overview = await ask("/content/overview", {});
    const log = key ? await ask("/content/log", {key}) : undefined;
    if (key !== this.chosenKey) return;
    say(this.note, overview.error ?? log?.error ?? "");
    if (overview.error) return;
    this.gatewayPort = overview.gateway;
    this.showOverview(overview);
    this.history.hidden = !log?.versions;
    say(this.title, key);
    rows(this.versions, (log?.versions as Version[] ?? []).map((version) => ({name: version.cid, ...version})), "", (version) => [
      this.link(`/ipfs/${version.cid}/tree`, version.cid), time(version.time_ms), version.author, version.message]);
  }

  private showOverview({blocks, bytes: stored, pin_count, pins, names, peers}: Overview): void {
    const more = pin_count > pins.length ? `; the first ${pins.length} are shown` : "";
    say(this.totals, `${count(blocks, "block")} with ${bytes(stored)}, ${count(pin_count, "pin")}${more}`);
    rows(this.names, names, "There are no names.", ({key, name, value, has_versions}) => [
      has_versions ? h("a", {href: `#content/${encodeURIComponent(key)}`}, key) : key, this.link(`/ipns/${name}`, name),
      value ? this.link(value, value) : "nothing"]);
    rows(this.pins, pins.map((pin) => ({name: pin.cid, pin})), "Nothing is pinned.", ({pin}) => [
      this.link(`/ipfs/${pin.cid}`, pin.cid), pin.name, pin.direct ? "direct" : "recursive", time(pin.pinned_ms),
      h("button", {type: "button", "aria-label": `Unpin ${pin.name || pin.cid}`, onclick: () => void this.unpin(pin.cid)}, "Unpin")]);
    rows(this.peers, peers.map((peer) => ({name: peer.id, ...peer})), "No peer is connected.", (peer) => [
      shortened(peer.id), peer.address, peer.agent, String(peer.nodes), bytes(peer.sent_bytes), bytes(peer.received_bytes)]);
  }

  private async unpin(cid: string): Promise<void> {
    if (!await confirmed(`Unpin ${shortened(cid)}?`, "Blocks that no other pin needs will be removed.", "Unpin")) return;
    this.complain((await ask("/content/unpin", {cid})).error);
    this.poll.now();
  }
}
