/**
 * Simulates page reads that fail although the files are intact. The errors resemble those of SQLite, which reports
 * `EIO` as a corrupt page and names no key, range or Raft group. A fault belongs to the device, so it outlasts a
 * restart of the process.
 */
import {
  type ColumnFamily,
  EngineError,
  type EngineService,
  type KeyRange,
  type RaftLogService,
  type ReadView
} from "@reefkv/engine"
import { nextKey, rangesOverlap } from "@reefkv/wire"
import { Effect } from "effect"

/**
 * Describes which reads fail. Each of these counts as one read: a `get`, the start of a scan, each row of a scan, the
 * verification of one digest, and a call for log entries.
 */
export interface ReadFault {
  /**
   * The kind of reads that fail: "data" for all reads of the engine, "check" for digest verifications only, and "log"
   * for reads of Raft log entries.
   */
  readonly of: "data" | "check" | "log"
  /** The number of reads that succeed first. */
  readonly after?: number
  /** The number of reads that fail. By default all reads fail until the fault is ended. */
  readonly count?: number
  /** Limits the fault to these rows of the engine, as one bad page would. */
  readonly rows?: KeyRange & { readonly cf: ColumnFamily }
}

interface ActiveFault {
  readonly fault: ReadFault
  reads: number
}

const failedRead = (what: string): EngineError =>
  new EngineError({
    reason: "corrupt",
    isUnreadable: true,
    message: `${what}: the simulated disk could not read a page`
  })

export class ReadErrors {
  /** The number of reads that have failed so far. */
  failed = 0
  private readonly active = new Set<ActiveFault>()
  private readonly onFailure: () => void

  constructor(onFailure: () => void = () => {}) {
    this.onFailure = onFailure
  }

  /** Starts a fault, and returns a function that ends it. */
  add(fault: ReadFault): () => void {
    const active = { fault, reads: 0 }
    this.active.add(active)
    return () => {
      this.active.delete(active)
    }
  }
  /** Ends all faults. */
  clear(): void {
    this.active.clear()
  }

  /** Counts the check of one digest, and returns true if it fails. */
  failsCheck(cf: ColumnFamily, range: KeyRange): boolean {
    return this.fails((fault) => fault.of !== "log" && covers(fault, cf, range))
  }

  engineOn(engine: EngineService): EngineService {
    return {
      ...engine,
      latest: this.viewOn(engine.latest),
      snapshot: Effect.map(engine.snapshot, (view) => this.viewOn(view))
    }
  }

  logOn(raftLog: RaftLogService): RaftLogService {
    return {
      ...raftLog,
      entries: (groupId, from, to, maxBytes) => {
        if (this.fails(({ of }) => of === "log")) throw failedRead("reading the raft log")
        return raftLog.entries(groupId, from, to, maxBytes)
      }
    }
  }

  private viewOn(view: ReadView): ReadView {
    const read = (cf: ColumnFamily, start: Uint8Array): void => {
      if (this.active.size === 0) return
      const row = { start, end: nextKey(start) }
      if (this.fails((fault) => fault.of === "data" && covers(fault, cf, row))) throw failedRead(`reading ${cf}`)
    }
    return {
      get: (cf, key) => {
        read(cf, key)
        return view.get(cf, key)
      },
      getMany: (cf, keys) => {
        for (const key of keys) read(cf, key)
        return view.getMany(cf, keys)
      },
      scan: (cf, options, visit) => {
        read(cf, options.start)
        view.scan(cf, options, (key, value) => {
          read(cf, key)
          return visit(key, value)
        })
      },
      ...(view.firstVersions && {
        firstVersions: (keys) => {
          for (const key of keys) read("write", key)
          return view.firstVersions!(keys)
        }
      }),
      // `firstVersion` never fails, because it reads rows that are in memory.
      ...(view.firstVersion && { firstVersion: view.firstVersion.bind(view) })
    }
  }

  private fails(applies: (fault: ReadFault) => boolean): boolean {
    for (const active of this.active) {
      if (!applies(active.fault)) continue
      const { after = 0, count = Infinity } = active.fault
      if (++active.reads <= after) continue
      if (active.reads >= after + count) this.active.delete(active)
      this.failed++
      this.onFailure()
      return true
    }
    return false
  }
}

const covers = ({ rows }: ReadFault, cf: ColumnFamily, { end, start }: KeyRange): boolean =>
  rows === undefined || (rows.cf === cf && rangesOverlap(rows.start, rows.end, start, end))
