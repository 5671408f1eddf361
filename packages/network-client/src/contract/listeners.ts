/** Functions of the program that only receive notifications. No call waits for them, so their errors become process warnings. */
import { terminalLine } from "@reefkv/wire"
import { textOf } from "@reefkv/wire/internal"

/** `what` is the subject of the warning, such as "onDamage has thrown". */
export const warnOfListener = (what: string, error: unknown): void =>
  process.emitWarning(terminalLine(`reefkv: ${what}: ${textOf(error)}`))

/** Call it with the result of a listener. An `async` listener returns a promise, whose rejection would end the process. */
export const warnOfRejection = (what: string, result: unknown): void => {
  if (result !== undefined) Promise.resolve(result).catch((error: unknown) => warnOfListener(what, error))
}

/** Returns a listener that neither throws nor rejects. `name` is that of its option. */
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
