// A live chart of a relation: bars of a number by a label, or its line over a time.
import {barChart, type Bar} from "console/src/bars";
import {Sparkline} from "console/src/curves";
import {h, options, replace, time} from "console/src/dom";
import {quoted, type Column} from "console/src/sql";
import {isNumeric, query, type Relation} from "./streams_calls";

const barsMax = 12, pointsMax = 300;

function isTime({type}: Column): boolean {
  return type === "date" || type.startsWith("timestamp");
}

/** `points` are in the order of their times, which are in seconds. */
function lineChart(name: string, points: Bar[]): HTMLElement {
  const times = points.map(({key}) => Number(key)), values = points.map(({text}) => Number(text));
  const first = times[0], last = times[times.length - 1];
  const least = Math.min(0, ...values), most = Math.max(0, ...values);
  const height = (value: number) => (value - least) / (most - least || 1);
  const line = new Sparkline();
  if (first === last) line.plot([[0, height(values[0])], [1, height(values[0])]]);
  else line.plot(values.map((value, i) => [(times[i] - first) / (last - first), height(value)]));
  const moment = (seconds: number) => time(seconds * 1000);
  return h("div", {class: "line-chart"},
    h("p", {class: "hint"}, `Latest ${name}: ${points[points.length - 1].text}. The scale is ${least} to ${most}.`),
    line.element,
    h("p", {class: "hint axis"}, moment(first), moment(last)));
}

export class StreamChart {
  private readonly value = h("select", {id: "chart-value", onchange: () => void this.ask()});
  private readonly label = h("select", {id: "chart-label", onchange: () => void this.ask()});
  private readonly picture = h("div");
  readonly element = h("div", {},
    h("p", {class: "create"}, h("label", {for: "chart-value"}, "Chart of"), this.value,
      h("label", {for: "chart-label"}, "by"), this.label), this.picture);
  private relation?: Relation;
  private turn = 0;

  /** Begins with the last number, by a time or else by a label. */
  choose(relation: Relation): void {
    const {columns} = relation;
    const numbers = columns.filter(isNumeric);
    const hasChart = relation.kind === "materialized view" && numbers.length > 0 && columns.length > 1;
    this.relation = hasChart ? relation : undefined;
    this.element.hidden = !hasChart;
    this.picture.replaceChildren();
    ++this.turn;
    if (!hasChart) return;
    options(this.value, numbers.map(({name}) => name));
    options(this.label, columns.map(({name}) => name));
    this.value.value = numbers[numbers.length - 1].name;
    this.label.value = (columns.find(isTime) ?? columns.find((column) => !isNumeric(column)) ?? columns[0]).name;
  }

  /** Rows with the same label are added up. */
  async ask(): Promise<void> {
    if (!this.relation) return;
    const turn = ++this.turn;
    const label = this.label.value, value = this.value.value;
    const isLine = this.relation.columns.some((column) => column.name === label && isTime(column));
    const key = isLine ? `extract(epoch FROM ${quoted(label)})` : quoted(label);
    const order = isLine ? `1 DESC NULLS LAST LIMIT ${pointsMax}` : `2 DESC, 1 LIMIT ${barsMax}`;
    const result = await query(`SELECT ${key}, sum(${quoted(value)}) FROM ${quoted(this.relation.name)} ` +
                               `WHERE ${quoted(value)} IS NOT NULL GROUP BY 1 ORDER BY ${order}`, pointsMax);
    if (turn !== this.turn) return;
    if (typeof result === "string") return replace(this.picture, h("p", {class: "wrong"}, result));
    const isFinite = (text: string) => Number.isFinite(Number(text));
    const bars = result.rows.map(([name, sum]) => ({key: name ?? "null", text: sum ?? "0"}))
      .filter((bar) => isFinite(bar.text) && (!isLine || isFinite(bar.key)));
    if (bars.length === 0) replace(this.picture, h("p", {class: "hint"}, "No values yet."));
    else replace(this.picture, isLine ? lineChart(value, bars.reverse()) : barChart(label, value, bars));
  }
}
