// Finds Redis's keys by pattern and type, and deletes them, sets strings and sets expiries.
import {asked, confirmed, form, h, rows, say, table} from "console/src/dom";
import {runCommands, Space, textOf, Word} from "./keys_calls";
import {kinds, ValueView} from "./keys_values";

const databases = 16, keysWanted = 50, scansAtOnce = 40;

interface Key {
  /** Tells the rows apart. */
  name: string;
  word: Word;
  type: string;
  ttlMs: number;
}

function ttlText(ms: number): string {
  if (ms < 0) return "none";
  const seconds = Math.ceil(ms / 1000);
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172_800 ? `${Math.round(seconds / 3600)} h` : `${Math.round(seconds / 86_400)} days`;
}

export class KeyBrowser {
  readonly element: HTMLElement;
  private readonly choice = h("select", {"aria-label": "Database", onchange: () => this.search()},
    ...Array.from({length: databases}, (_, number) => h("option", {value: number}, `database ${number}`)),
    h("option", {value: "cluster"}, "cluster"));
  private readonly pattern =
    h("input", {class: "wide", "aria-label": "Pattern", placeholder: "cart:*", spellcheck: "false"});
  private readonly type = h("select", {"aria-label": "Type", onchange: () => this.search()},
    h("option", {value: ""}, "any type"), ...Object.keys(kinds).map((type) => h("option", {}, type)));
  private readonly keys = h("tbody");
  private readonly previous = h("button", {"aria-label": "Previous keys", disabled: true,
                                           onclick: () => this.load(this.cursors.slice(0, -1))}, "Previous");
  private readonly next = h("button", {"aria-label": "Next keys", disabled: true,
                                       onclick: () => this.load([...this.cursors, this.nextCursor])}, "Next");
  private readonly value: ValueView;
  /** The cursors of the pages up to the one that is shown, and of the one behind it. */
  private cursors = ["0"];
  private nextCursor = "0";
  /** Of the keys that are shown. */
  private shownSpace: Space = {database: 0, cluster: false};
  /** By the value of `choice`. None before the first overview. */
  private counts?: Map<string, number>;
  private turn = 0;

  constructor(private readonly complain: (text: string | undefined) => void) {
    this.value = new ValueView(complain);
    this.element = h("div", {class: "service"},
      h("section", {class: "panel", "aria-label": "Keys"},
        form(() => this.search(), this.choice, this.pattern, this.type,
          h("button", {"aria-label": "Search"}, "Search"),
          h("button", {type: "button", "aria-label": "Set a string", onclick: () => this.create()}, "Set a string")),
        table("keys stacked", ["key", "type", "TTL", "actions"], this.keys),
        h("p", {class: "create"}, this.previous, this.next)),
      this.value.element);
  }

  /** The number of keys of each database, and of "cluster". */
  setCounts(counts: Map<string, number>): void {
    const hadKeys = this.counts?.get(this.choice.value);
    this.counts = counts;
    for (const option of this.choice.options) {
      const count = counts.get(option.value);
      const name = option.value === "cluster" ? "cluster" : `database ${option.value}`;
      say(option, count ? `${name} (${count.toLocaleString("en")})` : name);
    }
    if (hadKeys) return;
    // A scan of a database would create its group, which a mere look at the page must not do.
    if (counts.get(this.choice.value)) void this.load(["0"]);
    else if (this.keys.children.length === 0)
      this.list([], "No keys yet. Clients set them, or asterism keys SET greeting hello.");
  }

  private space(): Space {
    const cluster = this.choice.value === "cluster";
    return {database: cluster ? 0 : Number(this.choice.value), cluster};
  }

  private search(): void {
    this.value.hide();
    this.complain(undefined);
    void this.load(["0"]);
  }

  private async load(cursors: string[]): Promise<void> {
    const turn = ++this.turn, space = this.space();
    const found =
      await this.scan(space, cursors[cursors.length - 1]).catch((error: Error) => this.complain(error.message));
    if (!found || turn !== this.turn) return;
    this.cursors = cursors;
    this.nextCursor = found.cursor;
    this.shownSpace = space;
    this.previous.disabled = cursors.length === 1;
    this.next.disabled = found.cursor === "0";
    this.list(found.keys, found.cursor === "0" ? "No key matches." : "No key has matched so far: Next searches on.");
  }

  private async scan(space: Space, cursor: string): Promise<{keys: Key[]; cursor: string}> {
    const filter = ["MATCH", this.pattern.value || "*", ...this.type.value ? ["TYPE", this.type.value] : []];
    const words: Word[] = [];
    for (let scans = 0; scans < scansAtOnce && words.length < keysWanted; scans++) {
      const [[next, names]] = await runCommands(space, ["SCAN", cursor, "COUNT", String(keysWanted), ...filter]);
      words.push(...names);
      cursor = next;
      if (cursor === "0") break;
    }
    const replies = await runCommands(space, ...words.flatMap((word) => [["TYPE", word], ["PTTL", word]]));
    const keys = words.map((word, i) =>
      ({name: JSON.stringify(word), word, type: replies[2 * i].status, ttlMs: replies[2 * i + 1]}));
    keys.sort((a, b) => textOf(a.word) < textOf(b.word) ? -1 : 1);
    // A key may have been deleted since the scan.
    return {keys: keys.filter(({type}) => type in kinds), cursor};
  }

  private list(keys: Key[], none: string): void {
    rows(this.keys, keys, none, (key) => [textOf(key.word), key.type, ttlText(key.ttlMs), this.buttons(key)]);
  }

  private buttons(key: Key): HTMLElement {
    const name = textOf(key.word);
    const button = (text: string, onclick: () => Promise<void>): HTMLElement =>
      h("button", {"aria-label": `${text} ${name}`, onclick}, text);
    return h("span", {}, button("Show", () => this.value.show(this.shownSpace, key.word, key.type)),
      button("TTL", () => this.setTtl(key.word)), button("Delete", () => this.delete(key.word)),
      key.type === "string" && button("Set", () => this.setString(key.word)));
  }

  private async setTtl(key: Word): Promise<void> {
    const seconds = await asked(`When shall ${textOf(key)} expire?`, "Seconds from now, or none", "", "Set");
    if (seconds === undefined) return;
    // EXPIRE would delete the key at once for 0 or less.
    if (!/^([1-9]\d*|none)$/.test(seconds)) return this.complain("A TTL is a number of seconds above 0, or none.");
    await this.change(seconds === "none" ? ["PERSIST", key] : ["EXPIRE", key, seconds]);
  }

  private async delete(key: Word): Promise<void> {
    const isSure = await confirmed(`Delete ${textOf(key)}?`, "The key is deleted with its whole value.", "Delete");
    if (isSure) await this.change(["DEL", key]);
  }

  private async setString(key: Word): Promise<void> {
    const value = await asked(`Set ${textOf(key)}`, "New value", "", "Set");
    if (value !== undefined) await this.change(["SET", key, value, "KEEPTTL"]);
  }

  private async create(): Promise<void> {
    const name = await asked("Set a string", "Key", "", "Next");
    const value = name && await asked(`Set ${name}`, "Value", "", "Set");
    if (name && value && await this.change(["SET", name, value, "NX"], this.space()) === null)
      this.complain(`The key ${name} exists already: change or delete it in its row.`);
  }

  /** The command's reply. Undefined after an error. */
  private async change(command: Word[], space: Space = this.shownSpace): Promise<unknown> {
    this.complain(undefined);
    const replies = await runCommands(space, command).catch((error: Error) => this.complain(error.message));
    this.value.hide();
    await this.load(this.cursors);
    return replies ? replies[0] : undefined;
  }
}
