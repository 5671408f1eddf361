/**
 * Helpers for a program's listeners, which are callbacks that only receive notifications. No call waits for a listener,
 * so its errors become process warnings.
 */
import { terminalLine, textOf } from "@reefkv/wire"
import { checkSucceeded } from "./callbackResults.ts"

/** Emits a process warning for a listener's error. `what` begins the warning, as in "onDamage has thrown". */
export const warnOfListener = (what: string, error: unknown): void =>
  process.emitWarning(terminalLine(`reefkv: ${what}: ${textOf(error)}`))

/**
 * Turns the rejection of an `async` listener into a warning, because an unhandled rejection would end the process.
 * `result` is what the listener returned. A failed Exit, or an Effect that was not run, causes a warning too.
 */
export const warnOfRejection = (what: string, result: unknown): void => {
  if (result === undefined) return
  Promise.resolve(result)
    .then((value) => checkSucceeded("the listener", value))
    .catch((error: unknown) => warnOfListener(what, error))
}

/** Wraps a listener so that it neither throws nor rejects. `name` is the name of the listener's option. */
export const guardedListener = (
  name: string,
  listener: ((message: string) => unknown) | undefined
): ((message: string) => void) | undefined =>
  listener &&
  ((message) => {
    try {
      warnOfRejection(`${name} threw`, listener(message))
    } catch (error) {
      warnOfListener(`${name} threw`, error)
    }
  })
