// One database's tables, and a box for SQL in it. Both have the viewer's own rights.
import {h, panel, rows, say, table} from "console/src/dom";
import {ask, Poll} from "console/src/live";
import {bytes, short} from "console/src/model";
import {quoted, type SqlAnswer} from "console/src/sql";
import {SqlPrompt} from "console/src/sql_prompt";

const everyMs = 10_000, tablesMax = 200, listSeconds = 5;

/** It takes the sizes from the statistics, so that it waits for no lock. */
const listTables = `
SELECT nspname, relname, relkind, pg_get_userbyid(relowner), reltuples::bigint, relpages * current_setting('block_size')::bigint
FROM pg_catalog.pg_class JOIN pg_catalog.pg_namespace space ON space.oid = relnamespace
WHERE relkind IN ('r', 'p', 'v', 'm', 'f') AND NOT relispartition AND nspname !~ '^pg_'
  AND nspname NOT IN ('information_schema', 'asterism_foreign') AND has_any_column_privilege(pg_class.oid, 'SELECT')
ORDER BY nspname = 'asterism', 1, 2`;

const kinds: Record<string, string> = {r: "table", p: "partitioned table", v: "view", m: "materialized view", f: "foreign table"};

export class DatabaseTables {
  private readonly names = h("datalist", {id: "database-names"});
  private readonly chosen = h("input", {id: "chosen-database", list: this.names.id, placeholder: "postgres", autocomplete: "off",
                                        spellcheck: "false", onchange: () => this.poll.now()});
  private readonly note = h("p", {class: "note", role: "status"});
  private readonly tables = h("tbody");
  private readonly poll = new Poll(everyMs, () => this.refresh());
  private readonly prompt = new SqlPrompt({id: "database-sql", send: (...request) => this.send(...request),
                                           ran: () => this.poll.now(), afterTimeout: "Run longer ones with psql."});
  readonly panels = [
    panel("Tables",
      h("div", {class: "create"}, h("label", {for: this.chosen.id}, "Database"), this.chosen, this.names), this.note,
      table("user-tables stacked", ["table", "kind", "owner", "rows, about", "size, about"], this.tables)),
    this.prompt.element];

  show(shown: boolean): void {
    this.poll.show(shown);
  }

  /** Only superusers learn the names. Others type theirs. */
  offer(databases: string[]): void {
    if (databases.join("\n") === [...this.names.options].map(({value}) => value).join("\n")) return;
    this.names.replaceChildren(...databases.map((value) => h("option", {value})));
    if (this.chosen.value !== "" || document.activeElement === this.chosen) return;
    this.chosen.value = databases.find((name) => name !== "postgres") ?? databases[0] ?? "";
    this.poll.now();
  }

  private async send(sql: string, rows: number, seconds: number): Promise<SqlAnswer> {
    const body = {database: this.chosen.value || "postgres", sql, rows, seconds};
    const answer = await ask("/databases/query", body);
    if (typeof answer.error === "string") throw new Error(answer.error);
    return answer;
  }

  private async refresh(): Promise<void> {
    const database = this.chosen.value;
    // A query would start PostgreSQL, which a look at the page must not.
    if (database === "") return rows(this.tables, [], "Choose a database.", () => []);
    const answer = await this.send(listTables, tablesMax, listSeconds).catch((error: Error) => error);
    if (database !== this.chosen.value) return;
    const failure = answer instanceof Error ? answer : answer.error;
    const result = answer instanceof Error ? undefined : answer.results[0];
    say(this.note, failure?.message ?? (result?.truncated ? `These are the first ${tablesMax} tables.` : ""));
    this.note.classList.toggle("bad", Boolean(failure));
    const items = (result?.rows ?? []).map((row) => ({name: `${quoted(row[0]!)}.${quoted(row[1]!)}`, row}));
    rows(this.tables, items, failure ? "" : "There is no table that you may read.", (item) => {
      const [schema, name, kind, owner, count, size] = item.row as string[];
      const isCounted = Number(count) >= 0;
      const uncounted = kind === "r" || kind === "m" ? "not analyzed yet" : "";
      const onclick = () => {
        this.prompt.offer(`SELECT * FROM ${item.name} LIMIT 100;`);
        void this.prompt.run();
      };
      return [h("button", {type: "button", onclick}, schema === "public" ? name! : `${schema}.${name}`), kinds[kind!]!, owner!,
              isCounted ? short(Number(count)) : uncounted, isCounted ? bytes(Number(size)) : ""];
    });
  }
}
