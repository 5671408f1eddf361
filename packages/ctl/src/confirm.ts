/** Asks the user a yes/no question on the terminal. */
import { createInterface } from "node:readline"
import { Shell } from "@reefkv/node"
import { Effect } from "effect"

/**
 * Returns the answer. Returns undefined if there is no terminal, or if `ctl prompt` is reading the terminal and would
 * treat the answer as a command.
 */
export const confirm = Effect.fnUntraced(function* (question: string): Effect.fn.Return<boolean | undefined> {
  if ((yield* Shell).isTerminal !== true || process.stdin.isTTY !== true || process.stdin.isRaw) return undefined
  return yield* Effect.acquireUseRelease(
    Effect.sync(() => createInterface({ input: process.stdin, output: process.stdout, terminal: false })),
    (lines) =>
      Effect.callback<boolean>((resume) => {
        lines.once("close", () => resume(Effect.succeed(false)))
        lines.question(`${question} [y/N] `, (answer) => resume(Effect.succeed(/^y(es)?$/i.test(answer.trim()))))
      }),
    (lines) => Effect.sync(() => lines.close())
  )
})
