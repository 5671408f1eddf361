/** Fills a read set, and lets a commit wait for the reads that are in flight. */
import { nextKey } from "@reefkv/wire"
import { Effect } from "effect"
import type { SnapshotOptions } from "../../contract/options.ts"
import type { BufferMark } from "../buffer/WriteBuffer.ts"
import { coveredBy, keyAt, type ReadRequest, type ReadResult } from "./Reader.ts"
import { ReadSet } from "./ReadSet.ts"

const recordInto = Symbol("recordInto")
type RecordingOptions = SnapshotOptions & { readonly [recordInto]?: ReadSet }

/** The options of a snapshot that adds all its reads to `readSet`. For the packages of ReefKV only. */
export const recording = (readSet: ReadSet, options?: SnapshotOptions): SnapshotOptions => {
  const all: RecordingOptions = { ...options, [recordInto]: readSet }
  return all
}
export const readSetOf = (options: RecordingOptions): ReadSet | undefined => options[recordInto]

/** The most reads that wait to be added to the read set. Each keeps its reply in memory. */
const deferredMax = 16

interface Read {
  readonly request: ReadRequest
  /** What the snapshot has for the request. */
  readonly found: ReadResult
  /** What the reader has returned, with the transaction's writes. */
  readonly shown: ReadResult
  readonly buffered: BufferMark | undefined
}

export class RecordedReads {
  private set: ReadSet | undefined
  /** The reads that are added when the set is needed. A short transaction that only reads never pays for that. */
  private deferred: Array<Read> = []
  private openReads = 0
  private onSettled: (() => void) | undefined

  /** Without `readSet`, the set is created when it is first needed. */
  constructor(readSet?: ReadSet) {
    this.set = readSet
  }

  get readSet(): ReadSet {
    if (this.set !== undefined) return this.set
    this.set = new ReadSet()
    for (const read of this.deferred) this.add(read)
    this.deferred = []
    return this.set
  }

  /** The only function that adds what was read to a read set. It must be called before the program gets the result. */
  add(read: Read): void {
    if (this.set === undefined && this.deferred.length < deferredMax) {
      this.deferred.push(read)
      return
    }
    const { readSet } = this
    const { buffered, found, request, shown } = read
    for (let i = 0; i < found.values.length; i++) readSet.addKey(keyAt(request, found, i), found.values[i])
    const { page } = request
    if (page === undefined) return
    const { cursor, form, limit, reverse } = page
    const covered = coveredBy(page, found.page)
    const scanStart = cursor?.start ?? page.range.start
    if (form === "count") {
      readSet.addCount({ range: covered, scanStart, count: found.page.count })
      return
    }
    // If the page has reached its limit, record the range only up to its last entry. Keys beyond that cannot change the
    // result.
    const lastKey = shown.page.entries.copyOfKey(limit - 1)
    const { end, start } = covered
    const range = lastKey === undefined ? covered : reverse ? { start: lastKey, end } : { start, end: nextKey(lastKey) }
    readSet.addRange({ range, scanStart, reverse, keysOnly: form === "keys", buffered, entries: found.entries })
  }

  /** Counts a read as in flight, until the first call of the returned function. */
  begin(): () => void {
    let isOpen = true
    this.openReads++
    return () => {
      if (!isOpen) return
      isOpen = false
      if (--this.openReads === 0) this.onSettled?.()
    }
  }

  /** True if no read is in flight. */
  get isSettled(): boolean {
    return this.openReads === 0
  }

  /**
   * Waits for the reads that the program started without awaiting them, because their results can still reach the
   * program. The deadlines of the reads bound this wait, and no read can begin once the transaction has ended.
   */
  settle(): Effect.Effect<void> {
    return Effect.callback((resume) => {
      if (this.isSettled) resume(Effect.void)
      else this.onSettled = () => resume(Effect.void)
    })
  }
}
