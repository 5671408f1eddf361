/** Asks the person at the terminal. */
import { createInterface } from "node:readline"
import { Shell } from "@reefkv/process"
import { Effect } from "effect"

/** Undefined if there is no terminal, or if `ctl prompt` is reading it and would take the answer for a command. */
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
