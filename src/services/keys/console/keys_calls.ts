// Redis's commands, through the node's route (src/services/keys/redis/routes.h).
import {ask} from "console/src/live";

/** Bytes that are no plain text come in base64. */
export type Word = string | {base64: string};
export interface Space {
  database: number;
  cluster: boolean;
}

/** The answer of a route of keys. Errors: the node's refusal. */
export async function askKeys<Answer>(action: string, body: object): Promise<Answer> {
  const answer = await ask(`/keys/${action}`, body);
  if (answer.error) throw new Error(answer.error);
  return answer;
}

/** One reply for each command. Errors: the first error reply. */
export async function runCommands(space: Space, ...commands: Word[][]): Promise<any[]> {
  const {replies} = await askKeys<{replies: any[]}>("run", {...space, commands});
  const failed = replies.find((reply) => reply?.error);
  if (failed) throw new Error(failed.error);
  return replies;
}

/** Bytes that are no UTF-8 become escapes such as \xff. */
export function textOf(word: Word): string {
  if (typeof word === "string") return word;
  const character = /[\xc2-\xdf][\x80-\xbf]|[\xe0-\xef][\x80-\xbf]{2}|[\xf0-\xf4][\x80-\xbf]{3}|[\x80-\xff]/g;
  return atob(word.base64).replace(character, (bytes) => {
    const digits = [...bytes].map((byte) => byte.charCodeAt(0).toString(16));
    try {
      return decodeURIComponent("%" + digits.join("%"));
    } catch {
      return "\\x" + digits.join("\\x");
    }
  });
}
