/** A tool runs no writer of a continuous backup, so the status of a directory must show what the tool has changed in it. */
import { terminalLine } from "@reefkv/wire"
import { Console, Effect, type Scope } from "effect"

/** It checks again when the scope closes, because a program may close the directory meanwhile. */
export const noteToolWrite = (tool: string, directory: string): Effect.Effect<void, never, Scope.Scope> => {
  const problem = `\`${tool}\` has changed the directory after the last program had closed it`
  const warn = (text: string) => Console.error(terminalLine(`warning: ${text}`))
  const mark = Effect.gen(function* () {
    const { markUnattended } = yield* Effect.promise(() => import("@reefkv/backup/internal/reports"))
    const to = yield* Effect.try({
      try: () => markUnattended(directory, problem, { onlyIfClosed: true }),
      catch: (error) => `the status of the backup cannot be saved: ${error instanceof Error ? error.message : error}`
    })
    if (to === undefined) return
    yield* warn(`the backup to ${to} is stalled until a program opens ${directory} with the option backup`)
  }).pipe(Effect.catch(warn))
  return Effect.acquireRelease(mark, () => mark)
}
