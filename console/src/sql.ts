// The answers of the routes that run SQL, for streams and for databases, and their results as tables.
import {h} from "./dom";

export interface Column {
  name: string;
  type: string;
}

export interface SqlResult {
  columns: Column[];
  rows: (string | null)[][];
  tag: string;
  truncated: boolean;
}

export interface SqlReport {
  state: string;
  message: string;
  hint: string;
  /** In characters from 1; 0 if there is none. */
  position: number;
}

export interface SqlAnswer {
  results: SqlResult[];
  notices: SqlReport[];
  error: SqlReport | null;
}

export function quoted(name: string): string {
  return `"${name.replace(/"/g, '""')}"`;
}

export function resultTable({columns, rows, truncated}: SqlResult): HTMLElement {
  const heading = (column: Column) => h("th", {scope: "col"}, column.name, h("small", {}, column.type));
  const cell = (value: string | null) => h("td", {class: value === null && "null"}, value ?? "null");
  return h("div", {class: "result", tabindex: 0, role: "group", "aria-label": "Rows"},
    h("table", {}, h("thead", {}, h("tr", {}, ...columns.map(heading))),
      h("tbody", {}, ...rows.map((row) => h("tr", {}, ...row.map(cell))))),
    rows.length === 0 && h("p", {class: "hint"}, "No rows."),
    truncated && h("p", {class: "hint"}, `These are the first ${rows.length} rows. psql reads all.`));
}
