// One relation: its status and definition, its chart, its first rows, and the errors that it keeps.
import {facts, h, replace, say} from "console/src/dom";
import {Poll} from "console/src/live";
import {bytes} from "console/src/model";
import {quoted, resultTable} from "console/src/sql";
import {query, type Relation} from "./streams_calls";
import {StreamChart} from "./streams_chart";

const everyMs = 1000, rowsShown = 12;

function factsOf(relation: Relation): HTMLElement {
  const {kind, state, node, options, late_rows, disk_bytes} = relation;
  return facts(["kind", kind], ["state", state], ["node", node], ["rows", relation.rows?.toString()],
    ["late rows", late_rows ? String(late_rows) : ""], ["disk", disk_bytes !== undefined && bytes(disk_bytes)],
    ["options", Object.entries(options).map(([name, value]) => `${name} = ${value}`).join(", ")]);
}

/** Keeps the table where it was scrolled to. */
function showRows(place: HTMLElement, content: HTMLElement): void {
  const {scrollLeft = 0, scrollTop = 0} = place.firstElementChild ?? {};
  replace(place, content);
  place.firstElementChild?.scrollTo(scrollLeft, scrollTop);
}

export class RelationPanel {
  private readonly title = h("h2");
  private readonly facts = h("div");
  private readonly definition = h("pre", {tabindex: 0, "aria-label": "Definition"});
  private readonly chart = new StreamChart();
  private readonly rows = h("div", {class: "first-rows"});
  private readonly errors = h("div", {class: "error-rows"});
  private readonly errorsPart = h("div", {}, h("h3", {class: "wrong"}, "Left out because of errors"), this.errors);
  private readonly again = h("button", {type: "button", onclick: () => this.readAgain()}, "Read again");
  readonly element = h("section", {class: "panel relation"}, this.title,
    h("div", {class: "halves"}, h("div", {}, this.facts, this.definition), this.chart.element),
    h("h3", {}, "First rows", this.again), this.rows, this.errorsPart);
  private readonly poll = new Poll(everyMs, () => this.ask());
  private relation?: Relation;
  /** Changes when another relation is chosen, or when this one is created anew. */
  private identity = "";
  private hasRead = false;

  /** Without a relation the panel is hidden and asks nothing. */
  set(relation: Relation | undefined): void {
    this.relation = relation;
    this.element.hidden = !relation;
    const identity = JSON.stringify([relation?.name, relation?.columns, relation?.definition]);
    const isOther = identity !== this.identity;
    this.identity = identity;
    if (!relation) return this.poll.show(false);
    say(this.title, relation.name);
    replace(this.facts, factsOf(relation));
    say(this.definition, relation.definition || relation.columns.map(({name, type}) => `${name} ${type}`).join(",\n"));
    this.errorsPart.hidden = !relation.errors;
    this.again.hidden = relation.state !== undefined;
    if (!isOther) return;
    this.poll.show(false);
    this.chart.choose(relation);
    this.rows.replaceChildren(h("p", {class: "hint"}, "Reading…"));
    this.errors.replaceChildren();
    this.hasRead = false;
    this.poll.show(true);
  }

  private readAgain(): void {
    this.hasRead = false;
    this.poll.now();
  }

  private async ask(): Promise<void> {
    const relation = this.relation;
    if (!relation) return;
    if (relation.state === "filling") return replace(this.rows, h("p", {class: "hint"}, "The view is being filled."));
    // Sources and plain views store no rows, so reading them may scan whole topics and files.
    if (relation.state === undefined && this.hasRead) return;
    this.hasRead = true;
    const name = quoted(relation.name);
    await Promise.all([this.read(this.rows, name), this.chart.ask(),
                       relation.errors && this.read(this.errors, `errors(${name})`)]);
  }

  private async read(place: HTMLElement, from: string): Promise<void> {
    const identity = this.identity;
    const result = await query(`SELECT * FROM ${from} LIMIT ${rowsShown + 1}`, rowsShown);
    if (identity !== this.identity) return;
    showRows(place, typeof result === "string" ? h("p", {class: "wrong"}, result) : resultTable(result));
  }
}
