// The routes of streams (src/services/streams/service/routes.h), and their results as tables.
import {h} from "console/src/dom";
import {post} from "console/src/live";

export interface Column {
  name: string;
  type: string;
}

/** Only tables and materialized views have the members from `state` on. */
export interface Relation {
  name: string;
  kind: "source" | "table" | "view" | "materialized view";
  columns: Column[];
  reads: string[];
  options: Record<string, string | undefined>;
  definition: string;
  state?: string;
  problem?: string;
  node?: string;
  rows?: number;
  errors?: number;
  late_rows?: number;
  lag?: number;
  unsent_records?: number;
  disk_bytes?: number;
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

const querySeconds = 5;

/** Throws if the node refuses or does not answer. */
async function askStreams<Answer>(route: string, body: object): Promise<Answer> {
  const answer = await post(`/streams/${route}`, body).catch(() => ({error: "The node does not answer."}));
  if (typeof answer.error === "string") throw new Error(answer.error);
  return answer;
}

export async function askRelations(): Promise<Relation[]> {
  return (await askStreams<{relations: Relation[]}>("relations", {})).relations;
}

export function runSql(sql: string, rows: number, seconds: number): Promise<SqlAnswer> {
  return askStreams<SqlAnswer>("query", {sql, rows, seconds});
}

/** The result of one query, or the text of its error. */
export async function query(sql: string, rows: number): Promise<SqlResult | string> {
  try {
    const answer = await runSql(sql, rows, querySeconds);
    return answer.error?.message ?? answer.results[0];
  } catch (error) {
    return (error as Error).message;
  }
}

export function quoted(name: string): string {
  return `"${name.replace(/"/g, '""')}"`;
}

export function isNumeric({type}: Column): boolean {
  return ["smallint", "integer", "bigint", "numeric", "real", "double precision"].includes(type);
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
