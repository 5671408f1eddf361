/**
 * Records how long other transactions have delayed one call of `transaction`, so that an error can name contention as
 * its cause.
 */
import { hex, printable } from "@reefkv/wire"
import { KvError, nothingWritten } from "../../contract/KvError.ts"
import { ExpiredRead } from "../contract/txnErrors.ts"

export class Contention {
  /** The number of times that the transaction's function has run so far. */
  attempts = 0
  /** Readers kept pushing the commit timestamp of an attempt, so later attempts take locks that cannot be pushed. */
  wasOvertaken = false
  /** The key of the call's latest conflict or lock wait. It is undefined if the call has met no other transaction. */
  key: Uint8Array | undefined
  /** The key of the last conflict, if the failed attempt had read that key without writing or locking it. */
  readKey: Uint8Array | undefined
  /** The commit timestamp of the last write that a prewrite of the call has conflicted with. */
  winnerCommitTs: bigint | undefined
  /** The start timestamp of a lost attempt that has kept its turn for the next one (Turn.ts). */
  keptTurnTs: bigint | undefined
  /** The total time spent waiting for other transactions, and in attempts that ended in a conflict. */
  waitedMs = 0
  /**
   * Advice that is appended to the error message. It is set if the call has too many keys to lock them all before a
   * retry (RerunLock.ts).
   */
  advice: string | undefined
  /** The ways out of a conflict on `readKey`. They are appended to an error that names this key. */
  readAdvice: string | undefined
  /** Set if the last conflict was an `ExpiredRead`: what expired, and how long the call had taken until that conflict. */
  expiry: { readonly key: Uint8Array; readonly afterMs: number } | undefined

  onWaited(key: Uint8Array, ms: number): void {
    this.key = key
    this.waitedMs += ms
  }

  /**
   * Adds the code `contention` and the statistics above to an error that ends the call. An error that has a code is not
   * changed.
   */
  named(error: KvError): KvError {
    if (error instanceof ExpiredRead) return this.expired(error, error.expiredKey)
    const { key, readKey, waitedMs } = this
    if (key === undefined || error.code !== undefined) return error
    const keyHex = error.keyHex ?? hex(key)
    const isAboutRead = readKey !== undefined && hex(readKey) === keyHex
    const advice = [this.advice, isAboutRead ? this.readAdvice : undefined].flatMap((one) => (one ? `. ${one}` : []))
    const where = error.keyHex === undefined ? ` at ${printable(key)}` : ""
    return new KvError({
      reason: error.reason,
      code: "contention",
      message: `${error.message}. The cause is contention${where}: ${this.tried}, ${Math.round(waitedMs)} ms behind other transactions${advice.join("")}`,
      keyHex,
      cause: error.cause
    })
  }

  /**
   * Marks a timeout as caused by expiries or contention if they took at least half of the call's `elapsedMs`. Other
   * errors are not changed.
   */
  explained(error: KvError, elapsedMs: number): KvError {
    if (error.reason !== "deadline" || error.code !== undefined) return error
    if (this.expiry !== undefined && this.expiry.afterMs >= elapsedMs / 2) return this.expired(error, this.expiry.key)
    return this.waitedMs >= elapsedMs / 2 ? this.named(error) : error
  }

  /** Replaces the message of `error`. A timeout's own advice is to raise `timeoutMs`, which does not help here. */
  private expired(error: KvError, key: Uint8Array): KvError {
    const ended = error.reason === "deadline" ? "timed out" : "gave up"
    return new KvError({
      reason: error.reason,
      code: "contention",
      message: `transaction: ${ended} after ${this.tried}, because rows or counters that it reads expire while its function runs, such as ${printable(key)}${nothingWritten}. Read them outside the transaction or through db.snapshot(), shorten the function, or pass isolation: "snapshot"`,
      keyHex: hex(key),
      cause: error
    })
  }

  private get tried(): string {
    return this.attempts === 1 ? "1 attempt" : `${this.attempts} attempts`
  }
}
