/** The reader of a snapshot. It puts the write buffer and the read set in front of the stores. See Reader.ts. */
import { nonEmpty } from "../../contract/arguments.ts"
import type { Range } from "../../contract/keys.ts"
import type { BufferView } from "../buffer/WriteBuffer.ts"
import type { BufferedRead } from "./BufferedRead.ts"
import {
  type Cancel,
  type Done,
  isResult,
  keyAt,
  type PageRequest,
  type ReadRequest,
  ReadResult,
  type ViewReader,
  valueCount
} from "./Reader.ts"
import type { Absence } from "./ReadSet.ts"
import type { RecordedReads } from "./RecordedReads.ts"
import type { StoreReader } from "./StoreReader.ts"

export class SnapshotReader implements ViewReader {
  protected readonly store: StoreReader
  private readonly given: RecordedReads | undefined

  constructor(store: StoreReader, recorded?: RecordedReads) {
    this.store = store
    this.given = recorded
  }

  read(request: ReadRequest, done: Done): Cancel | undefined {
    this.checkOpen()
    const { keys, page } = request
    const isEmpty = page !== undefined && nonEmpty(page.range.start, page.range.end) === undefined
    return this.readWith(this.writesFor(page), isEmpty ? { keys } : request, done)
  }

  timestampNow(): bigint | undefined {
    this.checkOpen()
    return this.store.timestampNow()
  }

  mayHaveLocked(range: Range): boolean {
    return this.writesFor(undefined)?.mayHaveLocked(range) === true
  }

  relyOn(name: string, absence: Absence): void {
    this.checkOpen()
    this.recorded()?.readSet.addAbsence(name, absence)
  }

  // ---- what the reader of a transaction overrides

  protected checkOpen(): void {
    this.store.parts.routing.runner.check()
  }
  protected recorded(): RecordedReads | undefined {
    return this.given
  }
  protected writesFor(_page: PageRequest | undefined): BufferView | undefined {
    return undefined
  }
  /** Returns undefined if the write buffer does not affect the result. */
  protected buffered(_request: ReadRequest, _writes: BufferView | undefined): BufferedRead | undefined {
    return undefined
  }
  /** Called when a scan needs another page. */
  protected holdFor({ cursor }: PageRequest): void {
    if (cursor !== undefined) cursor.hold ??= this.store.hold()
  }

  private readWith(writes: BufferView | undefined, request: ReadRequest, done: Done): Cancel | undefined {
    const buffered = this.buffered(request, writes)
    const asked = buffered?.asked ?? request
    const isRecorded = asked.page === undefined ? asked.keys.length > 0 : asked.page.form !== "peek"
    const recorded = isRecorded ? this.recorded() : undefined
    let cancelRows: Cancel | undefined
    let onEnded: (() => void) | undefined
    const cancel = this.store.read(buffered?.sent ?? request, (found) => {
      if (isResult(found)) {
        const shown = buffered?.merge(found) ?? found
        recorded?.add({ request: asked, found, shown, buffered: writes?.mark })
        const { page } = request
        if (page !== undefined && shown.page.rest !== undefined && shown.page.count < page.limit) this.holdFor(page)
        if (shown.values.length === valueCount(request, shown)) done(shown)
        else cancelRows = this.readRows(writes, request, shown, done)
      } else done(found)
      onEnded?.()
    })
    if (cancel === undefined) return cancelRows
    onEnded = recorded?.begin()
    return () => {
      cancel()
      cancelRows?.()
      onEnded?.()
    }
  }

  /** Reads the rows that the store has not returned together with their index entries. */
  private readRows(writes: BufferView | undefined, request: ReadRequest, found: ReadResult, done: Done) {
    const { page, ts, values } = found
    const length = valueCount(request, found) - values.length
    const keys = Array.from({ length }, (_, i) => keyAt(request, found, values.length + i))
    return this.readWith(writes, { keys }, (rows) =>
      done(isResult(rows) ? new ReadResult(ts, values.concat(rows.values), page) : rows)
    )
  }
}
