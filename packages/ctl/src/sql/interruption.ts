/**
 * Ends the process while a SQL statement is still running. better-sqlite3 cannot interrupt a statement, and Node waits
 * at exit for the thread that runs it. Only a signal without a listener ends such a process. The signal is raised in
 * the `exit` event, after the database is closed and the terminal is restored.
 */
import { constants } from "node:os"
import { Console, Effect } from "effect"

let mayStillRun = false

const raiseSignal = (exitCode: number): void => {
  const received = (["SIGINT", "SIGTERM"] as const).find((name) => exitCode === 128 + constants.signals[name])
  // The prompt reads Ctrl-C as a key press and exits later with an ordinary code, so use SIGINT if a statement may
  // still be running.
  const signal = received ?? (mayStillRun ? "SIGINT" : undefined)
  if (signal === undefined) return
  process.removeAllListeners(signal)
  process.kill(process.pid, signal)
}

export const raiseSignalAtExit: Effect.Effect<void> = Effect.sync(() => {
  process.off("exit", raiseSignal).on("exit", raiseSignal)
})

export const abandonStatement: Effect.Effect<void> = Effect.suspend(() => {
  mayStillRun = true
  const isInPrompt = process.stdin.isRaw === true
  return isInPrompt
    ? Console.error("note: the statement runs in the background until it ends or you leave the prompt")
    : Effect.void
})
