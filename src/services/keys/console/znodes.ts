// ZooKeeper's tree: one znode with its data and ACL, and its children, page by page.
import {facts, h, rows, say, table, time} from "console/src/dom";
import {askKeys, textOf} from "./keys_calls";
import {bytes} from "console/src/model";

const childrenShown = 100, charactersShown = 20_000;

interface Summary {
  kind: string;
  children: number;
  bytes: number;
  version: number;
  modified_ms: number;
}
interface Znode extends Summary {
  data: string;
  data_encoding: string;
  acl: {scheme: string; id: string; permissions: string}[];
  session?: string;
}
interface Children {
  children: (Summary & {name: string})[];
  more: boolean;
}

function link(path: string, text: string): HTMLElement {
  return h("a", {href: "#keys/znodes" + path.split("/").map(encodeURIComponent).join("/")}, text);
}

function details(znode: Znode): HTMLElement[] {
  const data = textOf(znode.data_encoding === "base64" ? {base64: znode.data} : znode.data);
  const known = facts(["kind", znode.kind], ["session", znode.session], ["size", bytes(znode.bytes)],
    ["version", String(znode.version)], ["modified", znode.modified_ms > 0 && time(znode.modified_ms)],
    ["ACL", znode.acl.map(({scheme, id, permissions}) => `${scheme}:${id}:${permissions}`).join(", ")],
    ["children", znode.children.toLocaleString("en")]);
  return data ? [known, h("pre", {}, data.slice(0, charactersShown), data.length > charactersShown && "…")] : [known];
}

export class ZnodeBrowser {
  readonly element: HTMLElement;
  private readonly trail = h("p", {class: "path"});
  private readonly note = h("p", {class: "note bad", role: "status"});
  private readonly details = h("div");
  private readonly children = h("tbody");
  private readonly previous =
    h("button", {"aria-label": "Previous children", onclick: () => this.turnTo(this.afters.slice(0, -1))},
      "Previous");
  private readonly next =
    h("button", {"aria-label": "Next children", onclick: () => this.turnTo([...this.afters, this.lastName])}, "Next");
  private readonly content = h("div", {hidden: true}, this.details,
    table("znodes stacked", ["child", "kind", "children", "size", "modified"], this.children),
    h("p", {class: "create"}, this.previous, this.next));
  private path = "/";
  /** For each page up to the one that is shown, the name behind which it begins. */
  private afters = [""];
  private lastName = "";
  /** What `details` shows. It is not drawn again unchanged, so that a selection in it stays. */
  private drawn = "";
  private turn = 0;

  constructor() {
    this.element = h("section", {class: "panel", "aria-label": "Znodes"}, this.trail, this.note, this.content);
  }

  /** Takes effect with the next ask(). */
  goTo(path: string): void {
    this.path = path;
    this.afters = [""];
    const names = path.split("/").filter(Boolean);
    this.trail.replaceChildren(link("/", "znodes"),
      ...names.flatMap((name, i) => [" / ", link("/" + names.slice(0, i + 1).join("/"), name)]));
  }

  async ask(): Promise<void> {
    const turn = ++this.turn, path = this.path, after = this.afters[this.afters.length - 1];
    try {
      const znode = await askKeys<Znode>("znodes/show", {path});
      const listed = await askKeys<Children>("znodes/list", {path, after, most: childrenShown});
      if (turn === this.turn) this.draw(znode, listed);
    } catch (error) {
      if (turn !== this.turn) return;
      say(this.note, `The znodes cannot be shown: ${(error as Error).message}`);
      this.content.hidden = true;
    }
  }

  private turnTo(afters: string[]): void {
    this.afters = afters;
    void this.ask();
  }

  private draw(znode: Znode, {children, more}: Children): void {
    say(this.note, "");
    if (this.drawn !== JSON.stringify(znode)) this.details.replaceChildren(...details(znode));
    this.drawn = JSON.stringify(znode);
    const parent = this.path === "/" ? "" : this.path;
    const items = children.map((child) => ({name: `${parent}/${child.name}`, child}));
    rows(this.children, items, "It has no children.", ({name, child}) => [
      link(name, child.name), child.kind, child.children.toLocaleString("en"), bytes(child.bytes),
      time(child.modified_ms)]);
    this.lastName = children[children.length - 1]?.name ?? "";
    this.previous.disabled = this.afters.length === 1;
    this.next.disabled = !more;
    this.content.hidden = false;
  }
}
