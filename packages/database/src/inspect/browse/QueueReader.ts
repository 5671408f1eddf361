/**
 * Reads the stored rows of one queue at one moment. The counts and searches in this folder are built on it, and serve
 * both programs and tools. They need no definition of the queue, and a damaged row never makes them fail.
 */
import { type KeyPart, packKey } from "../../format/key.ts"
import { join, type Range, rowsOf, tuplesWith } from "../../format/layout.ts"
import type { MessageState } from "../../format/messages.ts"
import { entryPages, keyReadsOf, type Reader, read } from "../../store/read.ts"
import { type StoredMessage, storedMessage } from "./storedMessage.ts"

/** The number of keys that are read at once. A search can exceed its byte limit by at most this many values. */
const keysAtOnce = 16

export const keyIn = (queue: string, parts: ReadonlyArray<KeyPart>): Uint8Array => join(rowsOf(queue), packKey(parts))

/**
 * Returns the key range of the messages in a state. Running and delayed messages share one range, because both have a
 * future time in their key: the end of the lease, or the due time.
 */
export const rangeOfState = (queue: string, state: MessageState, nowMs: number): Range => {
  if (state === "dead") return tuplesWith(keyIn(queue, ["dead"]))
  const { end, start } = tuplesWith(keyIn(queue, ["waiting"]))
  const now = tuplesWith(keyIn(queue, ["waiting", nowMs])).end
  return state === "waiting" ? { start, end: now } : { start: now, end }
}

interface Scan extends Range {
  readonly limit?: number
  readonly reverse?: boolean
}

export class QueueReader {
  readonly name: string
  /** The time that divides the waiting messages from the delayed ones. */
  readonly nowMs: number
  private readonly snapshot: Pick<Reader, "reader">

  constructor(snapshot: QueueReader["snapshot"], name: string, nowMs: number) {
    this.snapshot = snapshot
    this.name = name
    this.nowMs = nowMs
  }

  keyOf(parts: ReadonlyArray<KeyPart>): Uint8Array {
    return keyIn(this.name, parts)
  }

  rangeOf(state: MessageState): Range {
    return rangeOfState(this.name, state, this.nowMs)
  }

  messageOf(position: Uint8Array, bytes: Uint8Array): StoredMessage {
    return storedMessage(this.name, position, bytes, this.nowMs)
  }

  async get(key: Uint8Array): Promise<Uint8Array | undefined> {
    return read(this.snapshot, key)
  }

  async getMany(keys: ReadonlyArray<Uint8Array>): Promise<ReadonlyArray<Uint8Array | undefined>> {
    return read(this.snapshot, keys)
  }

  async count(range: Range, limit: number): Promise<number> {
    return (await keyReadsOf(this.snapshot).count(range, limit, false)).count
  }

  keys(range: Range, limit: number): Promise<ReadonlyArray<Uint8Array>> {
    return keyReadsOf(this.snapshot).peekKeys(range, limit)
  }

  /** The scan ends when `visit` returns false. */
  async scan(
    { end, limit = Number.POSITIVE_INFINITY, reverse = false, start }: Scan,
    visit: (key: Uint8Array, value: Uint8Array) => boolean
  ): Promise<void> {
    for await (const page of entryPages(this.snapshot, { start, end }, limit, reverse)) {
      if (!page.every(([key, value]) => visit(key, value))) return
    }
  }

  /** Visits the keys that exist, until their values reach `bytesMax`. Returns how many of the keys it has read. */
  async visitKeys(
    keys: ReadonlyArray<Uint8Array>,
    bytesMax: number,
    visit: (key: Uint8Array, value: Uint8Array) => void
  ): Promise<number> {
    let [keysRead, bytes] = [0, 0]
    while (keysRead < keys.length && bytes < bytesMax) {
      const batch = keys.slice(keysRead, keysRead + keysAtOnce)
      keysRead += batch.length
      const values = await this.getMany(batch)
      for (const [at, key] of batch.entries()) {
        const value = values[at]
        if (value === undefined) continue
        bytes += value.length
        visit(key, value)
      }
    }
    return keysRead
  }
}
