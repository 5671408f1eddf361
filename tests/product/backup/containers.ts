import { join } from "node:path"
import { awaitCondition } from "@reefkv/node/testing"

/** Starts container.ts with the programs of `makePrograms`. */
export const startContainer = (programs, name: string, backup: object, { callers = 4, directory = name } = {}) => {
  const args = [programs.at(directory), name, JSON.stringify(backup), String(callers)]
  const process = programs.start(join(import.meta.dir, "container.ts"), args)
  const linesWith = (word: string) =>
    process.lines.map(({ text }) => text.split(" ")).filter(([first]) => first === word)
  return {
    process,
    acknowledged: () => linesWith("acknowledged").map(([, id, atMs]) => ({ id, atMs: Number(atMs) })),
    /** Waits for so many further lines that begin with the word. */
    prints: (word: string, count = 1) => {
      const needed = linesWith(word).length + count
      return awaitCondition(`${name} prints ${word}`, () => linesWith(word)[needed - 1], 60_000)
    }
  }
}
