// One topic of the log: its records, partitions, consumer groups and settings.
import {form, h, options, panel, rows, say, table, time} from "console/src/dom";
import {ask, Poll} from "console/src/live";
import {bytes, short} from "console/src/model";

const everyMs = 2000;
const pageRecords = 50;

export interface Group {
  share?: boolean;
  name: string;
  state: string;
  members: number;
  topics: string[];
  lag: number;
}
export const groupName = (group: Group): string => group.share ? `${group.name} (share group)` : group.name;
/** Offsets and size are missing while it has no leader. */
interface Partition {
  index: number;
  leader: string;
  replicas: string[];
  start?: number;
  end?: number;
  /** The last stable offset, and the number of open transactions, which all begin at or behind it. */
  stable?: number;
  transactions?: number;
  /** The offset behind the compacted records; 0 if there are none. */
  compacted?: number;
  bytes?: number;
}
interface Setting {
  name: string;
  value: string;
  set: boolean;
  meaning: string;
}
interface Details {
  partitions: Partition[];
  settings: Setting[];
  groups: Group[];
}
type Excerpt = {size: number; cut: boolean; text?: string; base64?: string} | null;
interface Sample {
  offset: number;
  time: number;
  key: Excerpt;
  value: Excerpt;
  headers: {key: Excerpt; value: Excerpt}[];
  headers_in_all: number;
}
interface Records {
  start: number;
  end: number;
  from: number;
  records: Sample[];
}
/** With neither: the latest records. */
interface Place {
  offset?: number;
  time?: number;
}

/** A number of records. */
export function whole(value: number): string {
  return value < 1000 ? String(value) : short(value);
}

function remark(text: string): HTMLElement {
  return h("span", {class: "hint"}, text);
}

function excerpt(part: Excerpt): HTMLElement {
  if (part === null) return remark("null");
  return h("span", {}, part.base64 !== undefined && remark("base64 "), part.text ?? part.base64,
    part.cut && remark(` … ${part.size} bytes in all`));
}

function recordRow(record: Sample): HTMLElement {
  const hidden = record.headers_in_all - record.headers.length;
  return h("tr", {},
    h("td", {}, String(record.offset)),
    h("td", {}, record.time < 0 ? String(record.time) : time(record.time)),
    h("td", {}, excerpt(record.key)), h("td", {}, excerpt(record.value)),
    h("td", {}, ...record.headers.map(({key, value}) => h("div", {}, excerpt(key), ": ", excerpt(value))),
      hidden > 0 && remark(`and ${hidden} more`)));
}

/** What was typed: nothing, an offset, or a time, which is in UTC unless it names a zone. */
function parsePlace(text: string): Place | undefined {
  if (text === "") return {};
  if (/^\d{1,15}$/.test(text)) return {offset: Number(text)};
  const [, day, clock, zone] = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d[\d:.]*) ?(Z|[+-]\d\d:\d\d)?)?$/.exec(text) ?? [];
  const ms = day ? Date.parse(`${day}T${clock ?? "00:00"}${zone ?? "Z"}`) : NaN;
  return isNaN(ms) ? undefined : {time: Math.max(0, ms)};
}

export class TopicView {
  readonly element: HTMLElement;
  private name = "";
  private readonly title = h("span");
  private readonly problem = h("p", {class: "note bad", role: "alert"});
  private readonly partitions = h("tbody");
  private readonly groups = h("tbody");
  private readonly settings = h("tbody");
  private readonly records = h("tbody");
  private readonly note = h("p", {class: "note", role: "status"});
  private readonly partition = h("select", {id: "records-partition", onchange: () => this.readTyped()});
  private readonly place = h("input", {id: "records-from", class: "wide", autocomplete: "off", spellcheck: "false",
                                       placeholder: "offset or 2026-01-31 12:00 (UTC); empty: the latest"});
  private readonly earlier = this.pager("Earlier", (page) => Math.max(0, page.from - pageRecords));
  private readonly later = this.pager("Later", (page) => page.from + page.records.length);
  private page: Records | undefined;
  /** Counts requests for records: only the latest one is shown. */
  private reads = 0;
  private readonly poll = new Poll(everyMs, () => this.ask());

  constructor() {
    const fields = form(() => this.readTyped(), h("label", {for: "records-partition"}, "Partition"), this.partition,
      h("label", {for: "records-from"}, "From"), this.place,
      h("button", {class: "primary", "aria-label": "Show records"}, "Show"), this.earlier, this.later);
    this.element = h("div", {class: "service topic"},
      h("div", {}, h("p", {class: "path"}, h("a", {href: "#log"}, "Topics"), " / ", this.title), this.problem),
      panel("Records", fields, table("records", ["offset", "time", "key", "value", "headers"], this.records), this.note),
      panel("Partitions",
        table("partitions", ["partition", "leader", "replicas", "first offset", "next offset", "size",
                             "compacted before", "last stable offset", "open transactions"], this.partitions)),
      panel("Groups that read it", table("readers", ["group", "state", "members", "lag"], this.groups)),
      panel("Settings", table("topic-settings", ["setting", "value", "meaning"], this.settings)));
  }

  /** An empty name hides the view. */
  show(name: string): void {
    this.element.hidden = name === "";
    if (name === this.name) return;
    this.name = name;
    this.poll.show(false);
    if (name === "") return;
    say(this.title, name);
    for (const part of [this.problem, this.note, this.partitions, this.groups, this.settings]) part.replaceChildren();
    this.showRecords(undefined);
    options(this.partition, ["0"]);
    this.place.value = "";
    this.poll.show(true);
    void this.read({});
  }

  private pager(label: string, offset: (page: Records) => number): HTMLButtonElement {
    return h("button", {type: "button", "aria-label": `${label} records`,
                        onclick: () => this.page && void this.read({offset: offset(this.page)})}, label);
  }

  private async ask(): Promise<void> {
    const name = this.name, details = await ask<Details>("/log/topic", {name});
    if (name !== this.name) return;
    say(this.problem, details.error ?? "");
    if (details.error) return;
    const partitions = details.partitions.map((partition) => ({...partition, name: String(partition.index)}));
    options(this.partition, partitions.map((partition) => partition.name));
    rows(this.partitions, partitions, "", (partition) => [
      partition.name, partition.leader || h("span", {class: "wrong"}, "none"), partition.replicas.join(", "),
      String(partition.start ?? "–"), String(partition.end ?? "–"),
      partition.bytes === undefined ? "–" : bytes(partition.bytes), String(partition.compacted || "–"),
      String(partition.stable ?? "–"), String(partition.transactions ?? "–")]);
    rows(this.groups, details.groups, "No consumer group has committed an offset of this topic.", (group) => [
      groupName(group), group.state, String(group.members), whole(group.lag)]);
    // Settings that were set come first; defaults without effect are left out.
    const settings = details.settings.filter((setting) => setting.set || !setting.meaning.startsWith("No effect"))
                                     .sort((a, b) => Number(b.set) - Number(a.set));
    rows(this.settings, settings, "", (setting) => [
      setting.name, h("span", {}, setting.value, !setting.set && remark(" default")), remark(setting.meaning)]);
  }

  private readTyped(): void {
    const place = parsePlace(this.place.value.trim());
    if (place) void this.read(place);
    else say(this.note, "Write an offset, or a time such as 2026-01-31 12:00.");
  }

  private async read(place: Place): Promise<void> {
    const turn = ++this.reads;
    const page = await ask<Records>("/log/records", {name: this.name, partition: Number(this.partition.value), ...place});
    if (turn !== this.reads) return;
    this.showRecords(page.error ? undefined : page);
    const held = page.end > page.start ? `The partition holds offsets ${page.start} to ${page.end - 1}.`
                                       : "The partition is empty.";
    say(this.note, page.error ?? held);
  }

  private showRecords(page: Records | undefined): void {
    this.page = page;
    this.records.replaceChildren(...(page?.records ?? []).map(recordRow));
    this.earlier.disabled = !page || page.from <= page.start;
    this.later.disabled = !page || page.from + page.records.length >= page.end;
  }
}
