/**
 * One client's stream of the change feed: its registrations, and the events that wait for room in the connection.
 *
 * A registration has one region, and one request id of the client:
 *
 *   register ─▶ scanning ──INITIALIZED──▶ live ──region error, congestion or deregister──▶ over
 *
 * A client that asks for each resolved timestamp cannot use rows before the next one. It gets the first rows after a resolved
 * timestamp at once, so it knows that it must ask. Further rows are held until another kind of event follows or they fill a message,
 * because a message for each commit would cost both sides more than the rows do.
 *
 * A client that reads too slowly loses registrations (`congested`) instead of filling this store's memory. It registers again,
 * from the last resolved timestamp, and gets the rest from the data. Source: tikv `components/cdc/src/{channel,delegate}.rs`.
 */

import { cdcpb, type errorpb, type KeyRange, type metapb, type RegionId, regionError } from "@reefkv/wire"
import { codeOfText } from "@reefkv/wire/internal"
import type { ReplyAccount } from "@reefkv/wire/internal/replies"
import { bytesOf, type RowForm } from "./changes.ts"

/** Bytes of rows that wait for one client. */
export const waitingBytesMax = 8 * 1_048_576
/** A scan pauses above it, so that the rest is left for new changes. */
const scanBytesMax = 2 * 1_048_576
const messageBytesMax = 1_048_576
/** Rows are not held beyond this size. It is below `scanBytesMax`, so held rows cannot stop a scan. */
export const heldBytesMax = 128 * 1_024
/** Events that wait for one client. They have a bound of their own, because most have no rows. */
const waitingEventsMax = 65_536

const { ChangeDataEvent, Event, Event_Entries, Event_LogType, Event_Row } = cdcpb

export interface Registration {
  readonly stream: FeedStream
  readonly regionId: RegionId
  readonly requestId: number
  readonly version: number
  /** In stored form. */
  readonly range: KeyRange
  readonly sinceTs: bigint
  readonly form: RowForm
  /** See DeletedRanges.ts. */
  readonly wantsRangeDeletions: boolean
  /** The positions that the client has returned. Undefined if it wants none. */
  readonly seen?: ReadonlyArray<metapb.LogPosition> | undefined
  /** The region's current position, once the registration gets its writes. */
  position?: (() => metapb.LogPosition | undefined) | undefined
  /** The index of the last position that the client got. */
  sentIndex?: number | undefined
  phase: "scanning" | "live" | "over"
  /** The last resolved timestamp that the client got. */
  resolvedTs: bigint
  /** The client waits until this timestamp is resolved. */
  owedTs: bigint
  /** When it gets a resolved timestamp also without a change. */
  idleDueMs: number
}

export const isOver = ({ phase }: Registration): boolean => phase === "over"

export interface FeedOutput {
  /** False: there is no room for more now; `writable` must be called later. */
  write(message: cdcpb.ChangeDataEvent): boolean
  /** Ends the stream. */
  fail(why: string): void
  /** Counts the events that wait, if they go to a socket. */
  readonly account?: ReplyAccount | undefined
}

interface Waiting {
  /** Made when it is sent, because a store's loop that ends a registration cannot look at other regions. */
  readonly event: cdcpb.Event | (() => cdcpb.Event)
  readonly bytes: number
}

export class FeedStream {
  readonly registrations = new Map<string, Registration>()
  /** The client says when it waits for a timestamp, so idle regions need few. See ChangeFeed.ts. */
  isAsking = false
  /** The client gets no resolved timestamp after a commit unless it asks for one. */
  isOnDemand = false
  private readonly output: FeedOutput
  private readonly onEvent: (stream: FeedStream) => void
  private waiting: Array<Waiting> = []
  private waitingBytes = 0
  private hasRoom = true
  /** The client is on demand, and its last event had rows. */
  private isHolding = false
  private waitingScans: Array<() => void> = []
  private isClosed = false

  /** `onEvent`: `flush` must be called in a later event-loop tick. */
  constructor(output: FeedOutput, onEvent: (stream: FeedStream) => void) {
    this.output = output
    this.onEvent = onEvent
  }

  get bytes(): number {
    return this.waitingBytes
  }

  add(registration: Registration): void {
    this.registrations.set(idOf(registration), registration)
  }
  find(regionId: RegionId, requestId: number): Registration | undefined {
    return this.registrations.get(idOf({ regionId, requestId }))
  }

  rows(registration: Registration, entries: Array<cdcpb.Event_Row>): void {
    if (entries.length === 0 || registration.phase === "over") return
    let bytes = 0
    for (const row of entries) bytes += bytesOf(row)
    // Held rows are no sign of a slow client.
    const isBehind = this.waitingBytes > (this.isHolding ? heldBytesMax : 0)
    if (isBehind && (this.waitingBytes + bytes > waitingBytesMax || this.isShortOfMemory)) {
      const { regionId } = registration
      this.end(registration, () => cdcpb.Error.create({ congested: { regionId } }))
      return
    }
    this.push(registration, { case: "entries", value: Event_Entries.create({ entries }) }, bytes)
  }

  initialized(registration: Registration, historyKept = false): void {
    registration.phase = "live"
    const entries = [Event_Row.create({ type: Event_LogType.INITIALIZED })]
    this.pushWithPosition(registration, { case: "entries", value: Event_Entries.create({ entries }) }, historyKept)
  }

  resolved(registration: Registration, ts: bigint): void {
    registration.resolvedTs = ts
    this.pushWithPosition(registration, { case: "resolvedTs", value: ts }, false)
  }

  /** Does nothing if the registration is over. */
  end(registration: Registration, error: () => cdcpb.Error): void {
    if (registration.phase === "over") return
    this.drop(registration)
    this.refuse(registration, error)
  }

  refuse({ regionId, requestId }: Registration, error: () => cdcpb.Error): void {
    this.enqueue({
      event: () => Event.create({ regionId, requestId, event: { case: "error", value: error() } }),
      bytes: 0
    })
  }

  /** Without an answer. */
  drop(registration: Registration): void {
    registration.phase = "over"
    this.registrations.delete(idOf(registration))
    this.wakeScans()
  }

  flush(): void {
    while (this.hasRoom && this.waiting.length > 0 && !this.isClosed) {
      const events: Array<cdcpb.Event> = []
      let bytes = 0
      let taken = 0
      for (const { bytes: more, event } of this.waiting) {
        if (taken > 0 && bytes + more > messageBytesMax) break
        events.push(typeof event === "function" ? event() : event)
        bytes += more
        taken++
      }
      this.waiting.splice(0, taken)
      this.count(-bytes)
      this.hasRoom = this.output.write(ChangeDataEvent.create({ events }))
    }
    if (this.hasRoomForScan) this.wakeScans()
  }

  writable(): void {
    this.hasRoom = true
    this.flush()
  }

  /** Calls `resume` when a scan may add rows: at once, or later. */
  onRoom(resume: () => void): void {
    if (this.hasRoomForScan) resume()
    else this.waitingScans.push(resume)
  }

  close(): void {
    this.isClosed = true
    for (const registration of [...this.registrations.values()]) this.drop(registration)
    this.waiting = []
    this.count(-this.waitingBytes)
  }

  /** The client is behind, and has used up its share of the process's memory for replies. */
  private get isShortOfMemory(): boolean {
    return !this.hasRoom && this.waitingBytes > heldBytesMax && this.output.account?.isOverShare === true
  }
  /** A scan pauses while its rows would be refused for lack of memory. */
  private get hasRoomForScan(): boolean {
    return this.waitingBytes <= scanBytesMax && !this.isShortOfMemory
  }
  private count(bytes: number): void {
    this.waitingBytes += bytes
    this.output.account?.hold(bytes)
  }

  private push({ regionId, requestId }: Registration, event: NonNullable<cdcpb.Event["event"]>, bytes: number): void {
    this.enqueue({ event: Event.create({ regionId, requestId, event }), bytes })
  }
  private pushWithPosition(registration: Registration, event: cdcpb.Event["event"], historyKept: boolean): void {
    const { regionId, requestId, sentIndex } = registration
    const current = registration.position?.()
    registration.sentIndex = current?.index
    // One commit resolves all regions of a watch, and most of them have not changed.
    const position = current?.index === sentIndex ? undefined : current
    this.enqueue({ event: Event.create({ regionId, requestId, event, position, historyKept }), bytes: 0 })
  }
  private enqueue(waiting: Waiting): void {
    if (this.isClosed) return
    if (this.waiting.length >= waitingEventsMax) {
      this.close()
      this.output.fail(`${waitingEventsMax} events wait for this client`)
      return
    }
    this.waiting.push(waiting)
    this.count(waiting.bytes)
    const hasRows = waiting.bytes > 0
    const isHeld = hasRows && this.isHolding && this.waitingBytes < heldBytesMax
    this.isHolding = hasRows && this.isOnDemand
    if (!isHeld) this.onEvent(this)
  }
  private wakeScans(): void {
    for (const resume of this.waitingScans.splice(0)) resume()
  }
}

const idOf = ({ regionId, requestId }: { readonly regionId: RegionId; readonly requestId: number }): string =>
  `${regionId} ${requestId}`

/** The errors of this protocol are few. After any other, the client looks for the region again. Source: tikv `cdc/src/errors.rs`. */
export const feedErrorOf = (regionId: RegionId, error: errorpb.Error): cdcpb.Error => {
  // Of the feed's errors only ServerIsBusy has a text. A client that does not know this one waits and asks again.
  const { epochNotMatch, notLeader, serverIsBusy } =
    codeOfText(error.message) === "damaged" ? regionError.serverIsBusy(error.message) : error
  const isOther = epochNotMatch === undefined && notLeader === undefined && serverIsBusy === undefined
  return cdcpb.Error.create({
    notLeader,
    epochNotMatch,
    serverIsBusy,
    regionNotFound: isOther ? { regionId } : undefined
  })
}
