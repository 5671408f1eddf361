/**
 * Reads from the stores at one timestamp, and chooses the command. See Reader.ts.
 *
 * | the request                                         | its command                                 |
 * | --------------------------------------------------- | ------------------------------------------- |
 * | a few keys or a page, from a store in this process  | KvRead, within the call                     |
 * | the same as a snapshot's first read over a network  | KvRead, with the timestamp (firstRead.ts)   |
 * | a first read that waits for a turn, on any store    | KvRead, with the timestamp (turns/Turn.ts)  |
 * | several parts, which would otherwise be round trips | KvRead, if the store has announced it       |
 * | any other, and whatever KvRead has left out         | Get, BatchGet and Scan (OrdinaryReads.ts)   |
 *
 * A result has the values of all keys, and the page. It has only those rows that KvRead has returned.
 */
import { StoreFeature } from "@reefkv/wire"
import { type Hold, someKey } from "../history/Holds.ts"
import type { ClearLocks } from "../locks/clearLocks.ts"
import { pageEntriesMax, sizeOf } from "./Cursor.ts"
import { isOffered } from "./firstRead.ts"
import { firstKeyOf, lookUpInProcess } from "./Lookup.ts"
import { OrdinaryReads } from "./OrdinaryReads.ts"
import { PendingRead } from "./PendingRead.ts"
import {
  type Cancel,
  type Done,
  nothingRead,
  type PageRequest,
  type Reader,
  type ReadRequest,
  type ReadResult
} from "./Reader.ts"
import type { ReadOptions, ReadParts } from "./ReadParts.ts"
import type { ReadTimestamp } from "./ReadTimestamp.ts"

/**
 * The most keys of a KvRead with one part, and the most entries of a first read. A larger read gains little, wastes more
 * work if the store declines it, and would not yield to the event loop.
 */
const lookupKeysMax = 128
/** The target size of a page that is read within the call. */
const lookupPageBytes = 2 ** 20

const nothing = (): void => {}

const hasSeveralParts = ({ keys, page, rowPrefix }: ReadRequest): boolean =>
  rowPrefix !== undefined || (page !== undefined && keys.length > 0)

export class StoreReader implements Reader {
  readonly parts: ReadParts
  readonly ts: ReadTimestamp
  readonly ordinary: OrdinaryReads
  /** Returns the deadline for a read that begins now. */
  readonly deadlineMs: () => number
  readonly options: ReadOptions
  /** A key that the client has the right to read. Holds.ts reads it to protect the timestamp. */
  lastRead: Uint8Array = someKey

  constructor(
    parts: ReadParts,
    clearLocks: ClearLocks,
    ts: ReadTimestamp,
    deadlineMs: () => number,
    options: ReadOptions = {}
  ) {
    this.parts = parts
    this.ts = ts
    this.deadlineMs = deadlineMs
    this.options = options
    this.ordinary = new OrdinaryReads(parts, clearLocks, ts, options)
  }

  read(request: ReadRequest, done: Done): Cancel | undefined {
    const { keys, page } = request
    const key = page === undefined ? keys[0] : (page.cursor?.start ?? page.range.start)
    if (key === undefined) return void done(nothingRead)
    if (key.length > 0 && page?.form !== "peek") this.lastRead = key
    const found = this.parts.isInProcess ? this.lookUpNow(request) : undefined
    if (found !== undefined && found.values.length >= keys.length) return void done(found)
    return new PendingRead(this, request, done).start(found)
  }

  timestampNow(): bigint | undefined {
    if (this.ts.known === undefined && this.parts.isInProcess) this.ts.takeAtOnce(nothing, nothing)
    return this.ts.known
  }

  hold(key?: Uint8Array): Hold {
    const { ts } = this
    return this.parts.holds.hold(() => (ts.held === undefined ? undefined : { ts: ts.held, key: key ?? this.lastRead }))
  }

  /** True if the request should be sent as KvRead without a timestamp. */
  mayReadFirst(request: ReadRequest): boolean {
    const { page } = request
    const isSmall = page === undefined || sizeOf(page) <= lookupKeysMax || hasSeveralParts(request)
    if (this.wantsTurn(request)) return true
    return isSmall && this.ts.allowsFirstRead && this.maySend(request) && isOffered(this.parts.routing, request)
  }

  private wantsTurn(request: ReadRequest): boolean {
    const { turn } = this.ts
    return (
      turn !== undefined && this.ts.allowsFirstRead && this.suitsLookup(request) && turn.ask(request).turn !== undefined
    )
  }

  /** True if the request should be sent as KvRead although the timestamp is known. */
  mayLookUp(request: ReadRequest): boolean {
    const { runner } = this.parts.routing
    return hasSeveralParts(request) && this.maySend(request) && runner.offers(firstKeyOf(request), StoreFeature.read)
  }

  private maySend(request: ReadRequest): boolean {
    return !this.parts.isInProcess && this.options.isReplicaRead !== true && this.suitsLookup(request)
  }

  /** KvRead always returns values, and reads one region at a time. A validation must see locks, which it omits. */
  private suitsLookup(request: ReadRequest): boolean {
    const { keys, page } = request
    if (this.options.validation !== undefined || page?.form !== undefined || page?.cursor?.isSparse) return false
    return keys.length <= lookupKeysMax || hasSeveralParts(request)
  }

  private lookUpNow(request: ReadRequest): ReadResult | undefined {
    const ts = this.suitsLookup(request) && !this.wantsTurn(request) ? this.timestampNow() : undefined
    const found = ts === undefined ? undefined : lookUpInProcess(this.parts.routing, request, this.ordinary.pointAt(ts))
    if (found !== undefined && request.page !== undefined) sizeNextPage(request.page, found)
    return found
  }
}

const sizeNextPage = (request: PageRequest, { page: { entries } }: ReadResult): void => {
  const { cursor } = request
  if (cursor === undefined) return
  cursor.isSparse = entries.length < sizeOf(request) / 4
  cursor.size = Math.min(pageEntriesMax, Math.ceil((lookupPageBytes * (entries.length + 1)) / (entries.valueBytes + 1)))
}
