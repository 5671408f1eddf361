/**
 * Turns unreadable messages into dead letters. A take, the transaction in which a consumer fetches messages, reads many
 * rows at once. One damaged row therefore fails every take, and the error does not identify the row. If both a message
 * and its commit record fail their checksum, the message cannot even be deleted, and stays in the queue.
 */
import type { KvSnapshot } from "@reefkv/client"
import { TableCalls } from "../../collections/tables/TableCalls.ts"
import { transactionAccess } from "../../collections/tables/transactionAccess.ts"
import { errorIn, KvError } from "../../errors/errors.ts"
import { tuplesWith } from "../../format/layout.ts"
import { type Message, messageId, queueKeys, serialOf } from "../../format/messages.ts"
import { PageSize } from "../../store/PageSize.ts"
import { errorText } from "../definitions/failureDetails.ts"
import { type Messages, messageLimits } from "../definitions/queue.ts"
import { clockOffsetOf } from "../stored/clockOffsetOf.ts"
import { type QueueHost, reportFailure } from "../stored/QueueHost.ts"
import { QueueRows } from "../stored/QueueRows.ts"
import { isMessage, keyOf, positionOf } from "../stored/storedForm.ts"

export const damagedText = "the stored message is damaged"

/** The minimum time after a fruitless search before the next search, because each search reads the whole queue. */
const searchAgainMs = 60_000
const pageRows = 256

/**
 * Reads the values. If any value fails its checksum, returns empty bytes for all keys, so that each of them is treated
 * as possibly damaged.
 */
const valuesAt = (reader: Pick<KvSnapshot, "getMany">, keys: ReadonlyArray<Uint8Array>) =>
  reader.getMany(keys).catch((error: unknown) => {
    if (error instanceof KvError && error.code === "damaged") return keys.map(() => new Uint8Array())
    throw error
  })

export class DamagedMessages {
  private readonly host: QueueHost
  private readonly messages: Messages
  private searchAtMs = Number.NEGATIVE_INFINITY

  constructor(host: QueueHost, messages: Messages) {
    this.host = host
    this.messages = messages
  }

  /**
   * Searches for damaged messages if the error of a take suggests damage. Returns whether any were turned into dead
   * letters. Never rejects.
   */
  async removeAfter(error: unknown, stopped: AbortSignal): Promise<boolean> {
    const { clock } = this.host.background
    const mayBeDamage = error instanceof KvError ? error.reason === "refused" : error instanceof TypeError
    if (!mayBeDamage || clock.nowMs() < this.searchAtMs) return false
    let hasFound = false
    try {
      for await (const key of this.candidates(stopped)) if (await this.remove(key)) hasFound = true
    } catch (failure) {
      reportFailure(this.host, `looking for damaged messages of ${this.messages.name}`, failure)
    }
    if (!hasFound) this.searchAtMs = clock.nowMs() + searchAgainMs
    return hasFound
  }

  private async *candidates(stopped: AbortSignal): AsyncGenerator<Uint8Array> {
    const snapshot = this.host.store.snapshot()
    const size = new PageSize(pageRows)
    const range = tuplesWith(positionOf(this.messages, ["waiting"]))
    for await (const page of snapshot.scan({ ...range, keysOnly: true }).pages()) {
      for (const rest = page.map(([key]) => key); rest.length > 0;) {
        if (stopped.aborted) return
        const keys = rest.splice(0, size.rows)
        const values = await valuesAt(snapshot, keys)
        size.cut(values, (bytes) => bytes?.length ?? 0)
        yield* keys.filter((_, i) => values[i] !== undefined && !isMessage(values[i]))
      }
    }
  }

  private async remove(storedKey: Uint8Array): Promise<boolean> {
    const { host, messages } = this
    const key = keyOf(messages, storedKey)
    const error = errorIn(messages.name, damagedText, "refused")
    const id = await host.store.transaction(async (txn) => {
      const [bytes] = await valuesAt(txn, [storedKey])
      if (bytes === undefined || isMessage(bytes)) return undefined
      const table = new TableCalls(transactionAccess(host.shapes, txn), messages)
      const rows = new QueueRows({ in: () => table, timestamp: () => txn.timestamp() }, messages)
      const locator = await rows.locators.get(...queueKeys.locator(serialOf(key)))
      const letter: Message = {
        value: new Uint8Array(bytes.subarray(0, messageLimits.bytesMax)),
        attempts: 1,
        error: errorText(error),
        isDamaged: true,
        hasPlace: true,
        ...(locator?.id !== undefined && { id: locator.id })
      }
      txn.delete(storedKey)
      await rows.putDead([key, letter], await clockOffsetOf(host.store))
      return messageId(key, letter)
    })
    if (id === undefined) return false
    for (const type of ["job-failed", "job-dead"] as const) {
      host.onEvent({ type, queue: messages.name, id, attempt: 1, error })
    }
    return true
  }
}
