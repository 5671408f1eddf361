/**
 * Records every write of a run outside the database, and checks the results of reads against that record. Each write
 * has a unique number and stores the number in its rows, so a row identifies the write that produced it.
 *
 * A write that got no answer may still commit at any later time. Once a read has returned its rows, the write counts as
 * acknowledged.
 */
import { isDeepStrictEqual } from "node:util"
import type { ApplicationRun } from "../Application.ts"
import type { Item } from "./Program.ts"

/** A row expires at some time in this range, by the timestamps of the cluster. */
export interface Expiry {
  readonly earliestMs: number
  latestMs: number
}

const never = Number.POSITIVE_INFINITY
export const noExpiry: Readonly<Expiry> = { earliestMs: never, latestMs: never }

/** One atomic change. `start` and `end` are values of the logical clock `Ledger.now`. */
export interface Write {
  readonly number: number
  readonly call: string
  /** The new rows by their keys. Undefined stands for a deletion. */
  readonly rows: ReadonlyMap<number, Item | undefined>
  readonly expiry: Expiry
  /** If this write is an `update`, the earlier write that produced the row being updated. */
  readonly base: Write | undefined
  readonly start: number
  /** The write was committed before this moment. */
  end: number
  isRefused: boolean
  /** The committed `update` calls that changed this write's rows, by row key. */
  readonly updates: Map<number, Write>
}

/** What one read has returned. */
export interface Reading {
  readonly start: number
  /** The time of its snapshot. */
  readonly atMs: number
  /** All keys that were read, with undefined for a missing row. */
  readonly rows: ReadonlyMap<number, Item | undefined>
}

const describe = ({ call, number }: Write): string => `write ${number} (${call})`

export class Ledger {
  private readonly run: ApplicationRun
  private readonly writes: Array<Write> = []
  private moment = 0

  constructor(run: ApplicationRun) {
    this.run = run
  }

  /**
   * A logical clock: each call returns a greater number. All processes run in one thread, so the numbers reflect the
   * real order of events.
   */
  now(): number {
    return ++this.moment
  }

  /** Records a write before it is sent. The rows of the returned write contain the write's number. */
  begin(
    call: string,
    changes: Iterable<readonly [key: number, item: Omit<Item, "write"> | undefined]>,
    expiry: Expiry = noExpiry,
    base?: Write
  ): Write {
    const number = this.writes.length
    const rows = new Map(Array.from(changes, ([key, item]) => [key, item && { ...item, write: number }]))
    const start = this.now()
    const write: Write = { number, call, rows, expiry, base, start, end: never, isRefused: false, updates: new Map() }
    this.writes.push(write)
    return write
  }

  committed(write: Write): void {
    if (write.isRefused) this.run.fail(`${describe(write)} was refused, but a read shows it`)
    if (write.end !== never) return
    write.end = this.now()
    const { base } = write
    if (base === undefined) return
    for (const key of write.rows.keys()) {
      const other = base.updates.get(key)
      if (other !== undefined) {
        this.run.fail(`an update is lost: ${describe(other)} and ${describe(write)} both changed ${describe(base)}`)
      }
      base.updates.set(key, write)
    }
  }

  refused(write: Write): void {
    if (write.end !== never) this.run.fail(`${describe(write)} was refused, but a read has shown it`)
    write.isRefused = true
  }

  /** Returns the write that produced this row, and checks that the row equals what was written. */
  writeOf(key: number, item: Item): Write {
    const write = this.writes[item.write]
    const written = write?.rows.get(key)
    if (write === undefined || !isDeepStrictEqual({ ...item, plan: item.plan ?? written?.plan }, written)) {
      return this.run.fail(`row ${key} is ${JSON.stringify(item)}, but ${JSON.stringify(written)} was written`)
    }
    this.committed(write)
    return write
  }

  /**
   * Checks the result of a read. Its snapshot must contain every write that was committed before the read began. If the
   * snapshot shows one row of a write, it must contain that write's other rows too.
   */
  check({ atMs, rows, start }: Reading): void {
    const shown = new Map(Array.from(rows, ([key, item]) => [key, item && this.writeOf(key, item)]))
    const seen = new Set(shown.values())
    for (const [key, found] of shown) {
      const possible = this.writes.filter((write) => !write.isRefused && write.rows.has(key))
      const newest = possible.findLast((write) => write.end < start || seen.has(write))
      const isCurrent = (write: Write): boolean => newest === undefined || write.end > newest.start
      const isGone = (write: Write): boolean => write.rows.get(key) === undefined || write.expiry.earliestMs <= atMs
      const isRight = found === undefined ? possible.some((one) => isCurrent(one) && isGone(one)) : isCurrent(found)
      if (newest !== undefined && !isRight) {
        this.run.fail(`${describe(newest)} is lost: row ${key} is ${found ? `of ${describe(found)}` : "missing"}`)
      }
      if (found !== undefined && found.expiry.latestMs <= atMs) {
        this.run.fail(
          `row ${key} of ${describe(found)} is returned ${atMs - found.expiry.latestMs} ms after it expired`
        )
      }
      this.run.count("rowsChecked")
    }
  }
}
