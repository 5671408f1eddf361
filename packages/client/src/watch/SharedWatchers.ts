/**
 * Lets the watches of one range share one Watcher, so that the stores send each change once to this client.
 *
 * - The fastest reader takes changes from the Watcher, and they are appended to the backlogs of all other readers.
 * - A reader whose backlog is full is parked: it leaves the Watcher, protects the versions that it needs, and starts
 *   again when it has read its backlog. So a slow reader never delays another reader.
 * - A reader that starts before the position of the shared Watcher gets its own Watcher. When that has caught up, the
 *   two Watchers merge. A parked reader with log positions also gets its own Watcher, because the stores only check
 *   those positions in a new registration.
 */

import { mapKey, physicalMsOf } from "@reefkv/wire"
import { KvError } from "../contract/KvError.ts"
import type { Range } from "../contract/keys.ts"
import type { GateSlot } from "../routing/RestoreGate.ts"
import type { Holds } from "../txn/history/Holds.ts"
import type { OnUnordered, OrderedRow } from "./ChangeOrder.ts"
import { unknownHistoryError } from "./feedErrors.ts"
import type { WatcherParts } from "./Registration.ts"
import type { Watcher } from "./Watcher.ts"
import { WatchReader } from "./WatchReader.ts"

/** A reader joins a Watcher that is still reading older changes only if that is at most this far behind the reader. */
const behindMsMax = 1_000

export interface SharingParts {
  readonly backlogBytesMax: number
  readonly holds: Pick<Holds, "add" | "delete">
  readonly start: (
    range: Range,
    sinceTs: bigint,
    parts: Pick<WatcherParts, "onUnknownHistory" | "onUnordered" | "positions">
  ) => Watcher
  readonly stop: (watcher: Watcher) => void
  /** Holds the changes back during a restore, so that no reader sees a part of it before its end. */
  readonly slot?: GateSlot
}

interface Group {
  readonly rangeId: string
  readonly watcher: Watcher
  readonly readers: Set<WatchReader>
}

const idOf = ({ end, start }: Range): string => `${start.length} ${mapKey(start)}${mapKey(end)}`

export class SharedWatchers {
  private readonly parts: SharingParts
  /** The group of each reader. A reader that is parked or has failed has no group. */
  private readonly groups = new Map<WatchReader, Group | undefined>()
  /** For each range, the group that new readers try to join. */
  private readonly joinable = new Map<string, Group>()

  constructor(parts: SharingParts) {
    this.parts = parts
  }

  add(range: Range, sinceTs: bigint, onUnordered?: OnUnordered, needsKnownHistory = false): WatchReader {
    const reader = new WatchReader(range, sinceTs, onUnordered)
    reader.needsKnownHistory = needsKnownHistory
    this.parts.holds.add(reader)
    this.attach(reader)
    return reader
  }

  remove(reader: WatchReader): void {
    this.detach(reader)
    this.groups.delete(reader)
    this.parts.holds.delete(reader)
    reader.wake?.()
  }

  failAll(error: KvError): void {
    const readers = [...this.groups.keys()]
    for (const reader of readers) this.fail(reader, error)
    for (const reader of readers) reader.wake?.()
  }

  /**
   * Calls `onTaken` exactly once: with the reader's next changes, with its error, or with no changes if the reader is
   * removed. Only one call may be pending for each reader.
   */
  take(reader: WatchReader, onTaken: (taken: ReadonlyArray<OrderedRow> | KvError) => void): void {
    const attempt = (): void => {
      reader.wake = undefined
      if (!this.groups.has(reader)) onTaken([])
      else if (reader.failure !== undefined) onTaken(reader.failure)
      else if (reader.hasBacklog) {
        const gate = this.parts.slot?.gate
        if (gate === undefined || gate.isOpen()) onTaken(reader.takeBacklog())
        else {
          reader.wake = attempt
          gate.whenWorthRetrying(() => reader.wake?.())
        }
      } else {
        reader.wake = attempt
        this.deliver(this.groups.get(reader) ?? this.attach(reader))
      }
    }
    attempt()
  }

  private attach(reader: WatchReader): Group {
    const { positions, range, sinceTs } = reader
    const rangeId = idOf(range)
    const known = this.joinable.get(rangeId)
    const onUnordered: OnUnordered = (row) => {
      for (const one of group.readers) if (row === undefined || row.commitTs > one.sinceTs) one.onUnordered?.(row)
    }
    const onUnknownHistory = (): void => {
      const failed = [...group.readers].filter(({ needsKnownHistory }) => needsKnownHistory)
      for (const one of failed) this.fail(one, unknownHistoryError())
      for (const one of failed) one.wake?.()
    }
    const group: Group =
      known !== undefined && positions.length === 0 && mayJoin(known.watcher, sinceTs)
        ? known
        : {
            rangeId,
            watcher: this.parts.start(range, sinceTs, { onUnknownHistory, onUnordered, positions }),
            readers: new Set<WatchReader>()
          }
    if (known?.watcher.isServed !== true) this.joinable.set(rangeId, group)
    this.join(reader, group)
    return group
  }

  private join(reader: WatchReader, group: Group): void {
    reader.isParked = false
    group.readers.add(reader)
    this.groups.set(reader, group)
    notify(reader, group)
  }

  /** Removes a reader from its group. The reader keeps its position, so that it can continue with another Watcher. */
  private detach(reader: WatchReader): void {
    const group = this.groups.get(reader)
    if (group === undefined) return
    const { rangeId, readers, watcher } = group
    if (watcher.takenTs > reader.sinceTs) reader.sinceTs = watcher.takenTs
    this.groups.set(reader, undefined)
    readers.delete(reader)
    if (readers.size > 0) return
    if (this.joinable.get(rangeId) === group) this.joinable.delete(rangeId)
    this.parts.stop(watcher)
  }

  private park(reader: WatchReader): void {
    reader.positions = this.groups.get(reader)?.watcher.positions ?? []
    this.detach(reader)
    reader.isParked = true
  }

  private fail(reader: WatchReader, error: KvError): void {
    this.detach(reader)
    reader.isParked = false
    reader.failure ??= error
  }

  /** Passes the Watcher's next changes to all its readers. */
  private deliver(group: Group): void {
    const { watcher } = group
    const taken = watcher.take(() => {
      // If no reader is waiting, leave the changes in the Watcher, which bounds their memory.
      if ([...group.readers].some(({ wake }) => wake !== undefined)) this.deliver(group)
    })
    if (taken === undefined) return
    const readers = [...group.readers]
    if (taken instanceof KvError) {
      for (const reader of readers) {
        // Give a reader that is ahead of the Watcher another chance, because the deleted changes may all be older than
        // its position.
        if (taken.reason === "too-old" && reader.sinceTs > watcher.takenTs) this.park(reader)
        else this.fail(reader, taken)
      }
    } else {
      for (const reader of readers) {
        reader.append(taken, readers.length > 1)
        if (reader.wake === undefined && reader.backlogBytes > this.parts.backlogBytesMax) this.park(reader)
      }
      this.maybeMerge(group)
    }
    // Wake the readers last, because a woken reader can call `take` or `remove` synchronously.
    for (const reader of readers) reader.wake?.()
  }

  /**
   * Merges two groups for the same range once both have caught up. The Watcher that is behind takes over the other
   * Watcher's readers, which skip the changes that they already have.
   */
  private maybeMerge(group: Group): void {
    const other = this.joinable.get(group.rangeId)
    if (other === group || !group.watcher.isServed) return
    if (other === undefined || !other.watcher.isServed) {
      this.joinable.set(group.rangeId, group)
      return
    }
    const [behind, ahead] = other.watcher.takenTs <= group.watcher.takenTs ? [other, group] : [group, other]
    const moved = [...ahead.readers]
    for (const reader of moved) {
      this.detach(reader)
      this.join(reader, behind)
    }
    this.joinable.set(group.rangeId, behind)
    // Wake the moved readers that are waiting, so that they ask their new Watcher.
    for (const reader of moved) reader.wake?.()
  }
}

const notify = ({ onUnordered, sinceTs }: WatchReader, { watcher }: Group): void => {
  if (onUnordered !== undefined && (watcher.unorderedTs ?? 0n) > sinceTs) onUnordered()
}

const mayJoin = ({ hasEnded, isServed, takenTs }: Watcher, sinceTs: bigint): boolean =>
  !hasEnded && takenTs <= sinceTs && (isServed || physicalMsOf(sinceTs) - physicalMsOf(takenTs) <= behindMsMax)
