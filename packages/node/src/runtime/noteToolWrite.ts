/**
 * Marks a directory's continuous backup as stalled when a tool writes to the directory. A tool does not run the backup,
 * so the archive lacks its changes, and the status must show that.
 */
import { messageOf, terminalLine } from "@reefkv/wire"
import { Console, Effect, type Scope } from "effect"

/**
 * Marks the backup now, and again when the scope closes, because a program that has the directory open may close it
 * meanwhile.
 */
export const noteToolWrite = (tool: string, directory: string): Effect.Effect<void, never, Scope.Scope> => {
  const problem = `\`${tool}\` has changed the directory after the last program had closed it`
  const warn = (text: string) => Console.error(terminalLine(`warning: ${text}`))
  const mark = Effect.gen(function* () {
    const { markUnattended } = yield* Effect.promise(() => import("@reefkv/backup/reports"))
    const to = yield* Effect.try({
      try: () => markUnattended(directory, problem, { onlyIfClosed: true }),
      catch: (error) => `the status of the backup cannot be saved: ${messageOf(error)}`
    })
    if (to === undefined) return
    yield* warn(`the backup to ${to} is stalled until a program opens ${directory} with the option backup`)
  }).pipe(Effect.catch(warn))
  return Effect.acquireRelease(mark, () => mark)
}
