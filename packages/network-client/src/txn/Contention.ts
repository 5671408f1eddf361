/** How long other transactions have kept one call of `transaction` from its commit, for the error with which it may end. */
import { hex, printable } from "@reefkv/wire"
import { KvError } from "../contract/KvError.ts"

export class Contention {
  /** The runs of the function so far. */
  attempts = 0
  /** Readers kept pushing the commit timestamp of an attempt, so later attempts take locks that cannot be pushed. */
  wasOvertaken = false
  /** Where the call has lost or waited last. Undefined if it has met no other transaction. */
  key: Uint8Array | undefined
  /** The key of the last conflict, if its attempt had only read that key. */
  readKey: Uint8Array | undefined
  /** The time of the waits, and of the attempts that were lost. */
  waitedMs = 0
  /** Names the limit that keeps the call from getting a rerun lock on all its keys. */
  advice: string | undefined

  onWaited(key: Uint8Array, ms: number): void {
    this.key = key
    this.waitedMs += ms
  }

  /** For a conflict that ends the call. */
  named(error: KvError): KvError {
    const { advice, attempts, key, waitedMs } = this
    if (key === undefined || error.code !== undefined) return error
    const where = error.keyHex === undefined ? ` at ${printable(key)}` : ""
    const tried = attempts === 1 ? "1 attempt" : `${attempts} attempts`
    return new KvError({
      reason: error.reason,
      code: "contention",
      message: `${error.message}. The cause is contention${where}: ${tried}, ${Math.round(waitedMs)} ms behind other transactions${advice === undefined ? "" : `. ${advice}`}`,
      keyHex: error.keyHex ?? hex(key),
      cause: error.cause
    })
  }

  /** For any error of a call that has taken `elapsedMs`. A timeout is due to contention if that has used most of the time. */
  explained(error: KvError, elapsedMs: number): KvError {
    return error.reason === "deadline" && this.waitedMs >= elapsedMs / 2 ? this.named(error) : error
  }
}
