/** This tool runs no writer of a continuous backup, so the status of a directory must show what a command has changed in it. */
import { terminalLine } from "@reefkv/wire"
import { Console, Effect, Option } from "effect"
import { CtlError, messageOf } from "./CtlError.ts"
import { root } from "./root.ts"

const problem = "`ctl` has changed the directory after the last program had closed it"

const mark = Effect.fnUntraced(function* (directory: string) {
  const { markUnattended } = yield* Effect.promise(() => import("@reefkv/backup/internal/reports"))
  const to = yield* Effect.try({
    try: () => markUnattended(directory, problem, { onlyIfClosed: true }),
    catch: (error) => new CtlError({ message: `the status of the backup cannot be saved: ${messageOf(error)}` })
  })
  if (to === undefined) return
  yield* Console.error(
    terminalLine(`warning: the backup to ${to} stands still until a program opens ${directory} with the option backup`)
  )
})

/** For a command that writes. It checks again when the scope closes, because a program may close the directory meanwhile. */
export const noteWrite = Effect.gen(function* () {
  const { data } = yield* root
  if (Option.isNone(data)) return
  const markOrWarn = Effect.catch(mark(data.value), ({ message }) => Console.error(terminalLine(`warning: ${message}`)))
  yield* Effect.acquireRelease(markOrWarn, () => markOrWarn)
})
