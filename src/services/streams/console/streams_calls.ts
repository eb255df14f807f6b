// The routes of streams (src/services/streams/service/routes.h).
import {ask} from "console/src/live";
import type {Column, SqlAnswer, SqlResult} from "console/src/sql";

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

const querySeconds = 5;

/** Throws if the node refuses or does not answer. */
async function askStreams<Answer>(route: string, body: object): Promise<Answer> {
  const answer = await ask(`/streams/${route}`, body);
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

export function isNumeric({type}: Column): boolean {
  return ["smallint", "integer", "bigint", "numeric", "real", "double precision"].includes(type);
}
