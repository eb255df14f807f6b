// Cuts the text of the prompt into CQL statements.

export interface Statement {
  text: string;
  /** Where it begins in the whole text. */
  offset: number;
}

const token = /(--.*|\/\/.*|\/\*[^]*?\*\/)|'[^']*'|"[^"]*"|\$\$[^]*?\$\$|\w+|\S/g;

/** A semicolon ends a statement, except within strings, comments and BEGIN BATCH … APPLY BATCH. */
export function splitStatements(text: string): Statement[] {
  const statements: Statement[] = [];
  let offset = -1, inBatch = false, previous = "";
  for (const match of text.matchAll(token)) {
    if (match[1] !== undefined) continue;
    const word = match[0].toUpperCase(), at = match.index ?? 0;
    if (word === ";" && !inBatch) {
      if (offset >= 0) statements.push({text: text.slice(offset, at), offset});
      offset = -1;
    } else if (offset < 0) {
      offset = at;
      inBatch = word === "BEGIN";
    } else if (word === "BATCH" && previous === "APPLY") {
      inBatch = false;
    }
    previous = word;
  }
  if (offset >= 0) statements.push({text: text.slice(offset), offset});
  return statements;
}
