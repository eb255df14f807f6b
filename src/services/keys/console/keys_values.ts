// The value of one of Redis's keys, page by page.
import {h, rows, table} from "console/src/dom";
import {runCommands, Space, textOf, Word} from "./keys_calls";
import {bytes} from "console/src/model";

const membersShown = 50, stringBytesShown = 8192, charactersShown = 2000;

interface Page {
  cells: string[][];
  /** The cursor of the next page. None after the last. */
  next?: string;
}
interface Kind {
  columns: string[];
  sizeCommand: string;
  countsBytes?: boolean;
  /** The first page's cursor is "0". */
  command(key: Word, cursor: string): Word[];
  page(reply: any, cursor: string, size: number): Page;
}

function cut(word: Word): string {
  const text = textOf(word);
  return text.length > charactersShown ? text.slice(0, charactersShown) + "…" : text;
}

function pairs(words: Word[]): string[][] {
  return words.flatMap((word, i) => i % 2 === 0 ? [[cut(word), cut(words[i + 1])]] : []);
}

/** For pages that are found by position. */
function range(cursor: string, count: number): string[] {
  return [cursor, String(Number(cursor) + count - 1)];
}

function nextPosition(cursor: string, count: number, size: number): string | undefined {
  return Number(cursor) + count < size ? String(Number(cursor) + count) : undefined;
}

export const kinds: Record<string, Kind> = {
  string: {
    columns: ["from byte", "value"], sizeCommand: "STRLEN", countsBytes: true,
    command: (key, cursor) => ["GETRANGE", key, ...range(cursor, stringBytesShown)],
    page: (piece: Word, cursor, size) =>
      ({cells: [[cursor, textOf(piece)]], next: nextPosition(cursor, stringBytesShown, size)}),
  },
  list: {
    columns: ["index", "element"], sizeCommand: "LLEN",
    command: (key, cursor) => ["LRANGE", key, ...range(cursor, membersShown)],
    page: (elements: Word[], cursor, size) => ({
      cells: elements.map((element, i) => [String(Number(cursor) + i), cut(element)]),
      next: nextPosition(cursor, membersShown, size)}),
  },
  set: {
    columns: ["member"], sizeCommand: "SCARD",
    command: (key, cursor) => ["SSCAN", key, cursor, "COUNT", String(membersShown)],
    page: ([next, members]: [string, Word[]]) => ({
      cells: members.map((member) => [cut(member)]), next: next === "0" ? undefined : next}),
  },
  zset: {
    columns: ["member", "score"], sizeCommand: "ZCARD",
    command: (key, cursor) => ["ZRANGE", key, ...range(cursor, membersShown), "WITHSCORES"],
    page: (words: Word[], cursor, size) => ({cells: pairs(words), next: nextPosition(cursor, membersShown, size)}),
  },
  hash: {
    columns: ["field", "value"], sizeCommand: "HLEN",
    command: (key, cursor) => ["HSCAN", key, cursor, "COUNT", String(membersShown)],
    page: ([next, words]: [string, Word[]]) => ({cells: pairs(words), next: next === "0" ? undefined : next}),
  },
  stream: {
    columns: ["id", "fields"], sizeCommand: "XLEN",
    command: (key, cursor) => ["XRANGE", key, cursor, "+", "COUNT", String(membersShown + 1)],
    page: (entries: [string, Word[]][]) => ({
      cells: entries.slice(0, membersShown).map(([id, fields]) =>
        [id, pairs(fields).map((pair) => pair.join(": ")).join("\n")]),
      next: entries[membersShown]?.[0]}),
  },
  "ReJSON-RL": {
    columns: ["from character", "document"], sizeCommand: "JSON.DEBUG MEMORY", countsBytes: true,
    command: (key) => ["JSON.GET", key],
    page: (document: Word | null, cursor) => {
      const text = textOf(document ?? "");
      return {cells: [[cursor, text.slice(Number(cursor), Number(cursor) + stringBytesShown)]],
              next: nextPosition(cursor, stringBytesShown, text.length)};
    },
  },
};

export class ValueView {
  readonly element = h("section", {class: "panel", "aria-label": "Value", hidden: true});
  private turn = 0;

  constructor(private readonly complain: (text: string | undefined) => void) {}

  hide(): void {
    this.turn++;
    this.element.hidden = true;
  }

  /** `cursors` are those of the pages up to the one that is shown. */
  async show(space: Space, key: Word, type: string, cursors: string[] = ["0"]): Promise<void> {
    const kind = kinds[type], cursor = cursors[cursors.length - 1], turn = ++this.turn;
    const replies = await runCommands(space, [...kind.sizeCommand.split(" "), key], kind.command(key, cursor))
      .catch((error: Error) => this.complain(error.message));
    if (!replies || turn !== this.turn) return;
    const [size, reply] = replies;
    const {cells, next} = kind.page(reply, cursor, size);
    const button = (text: string, to: string[] | undefined): HTMLElement =>
      h("button", {"aria-label": `${text} page of the value`, disabled: !to,
                   onclick: () => this.show(space, key, type, to)}, text);
    const body = h("tbody");
    this.element.replaceChildren(h("h2", {}, cut(key)),
      h("p", {class: "create"}, button("Previous", cursors.length > 1 ? cursors.slice(0, -1) : undefined),
        button("Next", next === undefined ? undefined : [...cursors, next]),
        h("span", {class: "hint"},
          `${type} of ${kind.countsBytes ? bytes(size) : size.toLocaleString("en")}, page ${cursors.length}`)),
      table("value stacked", kind.columns, body));
    rows(body, cells.map((row, i) => ({name: String(i), row})), "Nothing is here.", ({row}) => row);
    this.element.hidden = false;
    this.element.scrollIntoView({block: "nearest"});
  }
}
