// The box that runs SQL.
import {h, type Child} from "console/src/dom";
import {resultTable, runSql, type SqlAnswer, type SqlReport} from "./streams_calls";

const rowsMax = 200, statementSeconds = 20, cancelled = "57014";

/** The line that the position is in, and a caret below it. */
function pointer(sql: string, position: number): HTMLElement {
  const characters = [...sql];
  const before = characters.slice(0, position - 1).join("").split("\n").pop()!;
  const after = characters.slice(position - 1).join("").split("\n")[0];
  return h("pre", {class: "where"}, `${before}${after}\n${before.replace(/[^\t]/gu, " ")}^`);
}

function errorParts(sql: string, {state, message, hint, position}: SqlReport): Child[] {
  const advice = state === cancelled ? `A statement has ${statementSeconds} s here. A view goes on being filled.` : hint;
  return [h("p", {class: "note bad"}, `${message} (${state})`), position > 0 && pointer(sql, position),
          advice && h("p", {class: "hint"}, advice)];
}

function answerParts(sql: string, {results, notices, error}: SqlAnswer): Child[] {
  return [...notices.map(({message}) => h("p", {class: "note"}, message)),
          ...results.map((result) => result.columns.length > 0 ? resultTable(result) : h("p", {class: "note good"}, result.tag)),
          ...(error ? errorParts(sql, error) : [])];
}

export class SqlPrompt {
  private readonly text = h("textarea", {id: "sql", rows: 3, spellcheck: "false", autocapitalize: "off",
                                         onkeydown: (event: KeyboardEvent) => this.onKey(event)});
  private readonly button = h("button", {type: "button", class: "primary", "aria-label": "Run SQL",
                                         onclick: () => void this.run()}, "Run");
  private readonly answer = h("div", {class: "sql-answer", role: "status"});
  readonly element = h("section", {class: "panel prompt"}, h("h2", {}, h("label", {for: "sql"}, "SQL")), this.text,
    h("div", {class: "controls"}, this.button, h("span", {class: "keys"}, "Ctrl+Enter. Each run is a session of its own.")),
    this.answer);

  /** `ran` is called after each run. */
  constructor(private readonly ran: () => void) {}

  offer(sql: string): void {
    this.text.value = sql;
    this.text.focus();
  }

  private onKey(event: KeyboardEvent): void {
    if (event.key !== "Enter" || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    void this.run();
  }

  private async run(): Promise<void> {
    const sql = this.text.value;
    if (this.button.disabled || sql.trim() === "") return;
    this.button.disabled = true;
    this.answer.replaceChildren(h("p", {class: "hint"}, "Running…"));
    const parts = await runSql(sql, rowsMax, statementSeconds).then(
      (answer) => answerParts(sql, answer), (error: Error) => [h("p", {class: "note bad"}, error.message)]);
    this.answer.replaceChildren(h("div", {}, ...parts));
    this.button.disabled = false;
    this.ran();
  }
}
