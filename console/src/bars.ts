// A bar chart: a table with a row for each label.
import {h, table} from "./dom";

export interface Bar {
  key: string;
  /** The number, as it is shown. */
  text: string;
}

/** A negative value has an empty bar. */
export function barChart(keyHeading: string, valueHeading: string, bars: Bar[]): HTMLElement {
  const max = Math.max(...bars.map((bar) => Number(bar.text)));
  const row = (bar: Bar) => h("tr", {}, h("td", {}, bar.key),
    h("td", {}, h("progress", {max, value: Math.max(0, Number(bar.text)), "aria-label": bar.key})), h("td", {}, bar.text));
  return table("chart", [keyHeading, "bar", valueHeading], h("tbody", {}, ...bars.map(row)));
}
