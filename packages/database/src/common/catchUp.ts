/** Lets the transactions of a durable standby see all writes that the holder of the archive has acknowledged. */
import type { ByteStore, KvTransaction } from "@reefkv/client/facade"
import { terminalLine } from "@reefkv/wire"
import { KvError } from "./errors.ts"

export interface CatchUp {
  /** False if the database holds its archive, and so has all writes. */
  readonly isNeeded: () => boolean
  /**
   * Resolves when the database has all writes that were acknowledged before the call. It does not ask for the archive. After a
   * failure it calls `onProblem` and tries again, until the signal aborts.
   */
  readonly run: (signal: AbortSignal, onProblem: (why: string) => void) => Promise<void>
  /** Names the archive in errors. */
  readonly archive: string
}

const timedOut = ({ archive }: CatchUp, lastProblem: string | undefined): KvError => {
  const cause = lastProblem === undefined ? "" : `: ${lastProblem}`
  const message = `transaction: timed out while this standby was catching up with ${archive}${cause}; nothing was written`
  return new KvError({ reason: "unavailable", message: terminalLine(message) })
}

/**
 * The store, whose transactions catch up first if `isChosen`. A function that decides from old data to write nothing, or to throw,
 * never reaches the gate of the store, which would have made it run again.
 *
 * The wait is a part of the first run, so the transaction's timeout and signal apply. A snapshot begins only with the first read.
 */
export const catchingUp = (
  store: ByteStore,
  catchUp: CatchUp | undefined,
  isChosen: (txn: KvTransaction) => boolean
): ByteStore => {
  if (catchUp === undefined) return store
  const transaction: ByteStore["transaction"] = (body, options) => {
    if (typeof body !== "function" || !catchUp.isNeeded()) return store.transaction(body, options)
    let state: "due" | "waiting" | "done" = "due"
    let problem: string | undefined
    const afterCatchUp = async (txn: KvTransaction) => {
      if (state !== "done" && isChosen(txn)) {
        state = "waiting"
        await catchUp.run(txn.signal, (why) => {
          problem = why
        })
        txn.signal.throwIfAborted()
      }
      state = "done"
      return body(txn)
    }
    return store.transaction(afterCatchUp, options).catch((error: unknown) => {
      const isLate = state === "waiting" && error instanceof KvError && error.reason === "deadline"
      throw isLate ? timedOut(catchUp, problem) : error
    })
  }
  return { ...store, transaction }
}
