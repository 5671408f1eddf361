/**
 * The digests of a simulated disk. They keep no sums: the disk remembers which writes it has lost, and a check finds those in its
 * range. As with the SQLite engine, a restart forgets what was found, and only a range delete clears a mismatch.
 */
import {
  type ColumnFamily,
  EngineError,
  type EngineService,
  type KeyRange,
  type RaftLogService,
  type WriteOp
} from "@reefkv/engine"
import { damagedRange } from "@reefkv/engine/internal"
import { compareBytes, compareEnds, EMPTY, nextKey, rangesOverlap } from "@reefkv/wire"
import { Effect } from "effect"
import { batchOf } from "./DiskCall.ts"

interface Mismatch extends KeyRange {
  readonly cf: ColumnFamily
  isFound: boolean
}

const errorOf = ({ cf, end, start }: Mismatch): EngineError => damagedRange(cf, { start, end }, "simulated")

export class LostWrites {
  /** A step of a check returns this long after it has read the rows. */
  stepMs = 1
  /** The ranges of all steps so far. */
  readonly verified: Array<KeyRange & { readonly cf: ColumnFamily }> = []
  private mismatches: ReadonlyArray<Mismatch> = []
  private readonly groups = new Set<number>()
  private boundaries: () => ReadonlyArray<Uint8Array> = () => []

  /** Notes that the row differs from what was written. In a data family, its digest reaches from one boundary to the next. */
  addRow(cf: ColumnFamily, key: Uint8Array): void {
    const keys = cf === "raft" ? [key, nextKey(key)] : this.boundaries()
    const start = keys.findLast((one) => compareBytes(one, key) <= 0) ?? EMPTY
    const end = keys.find((one) => compareBytes(one, key) > 0) ?? EMPTY
    this.mismatches = [...this.mismatches, { cf, start, end, isFound: false }]
  }
  /** Notes that the group's log differs from what was written. The log reports that when it is opened next. */
  addGroup(groupId: number): void {
    this.groups.add(groupId)
  }
  /** True if rows of a data family in the range differ from what was written. */
  affects(start: Uint8Array, end: Uint8Array): boolean {
    return this.mismatches.some((one) => one.cf !== "raft" && rangesOverlap(one.start, one.end, start, end))
  }
  /** The engine finds all mismatches by itself, as it may while it writes. */
  reveal(): void {
    for (const one of this.mismatches) one.isFound = true
  }

  engineOn(engine: EngineService): EngineService {
    for (const one of this.mismatches) one.isFound = false
    this.boundaries = () => []
    return {
      ...engine,
      write: (batch, options) =>
        Effect.suspend(() => {
          const ops = batch.takeOps()
          return Effect.map(engine.write(batchOf(ops), options), () => {
            for (const op of ops) this.clear(op)
          })
        }),
      digests: {
        verify: (cf, { end, start }) =>
          Effect.suspend(() => {
            this.verified.push({ cf, start, end })
            const found = this.mismatches.filter(
              (one) => one.cf === cf && rangesOverlap(one.start, one.end, start, end)
            )
            for (const one of found) one.isFound = true
            return Effect.as(Effect.sleep(this.stepMs), { next: undefined, found: found.map(errorOf) })
          }),
        mismatches: () => this.mismatches.filter(({ isFound }) => isFound).map(errorOf),
        setBoundaries: (keys) => {
          this.boundaries = keys
        }
      }
    }
  }

  logOn(raftLog: RaftLogService): RaftLogService {
    const atOpen = [...this.groups].map(
      (groupId) =>
        new EngineError({ reason: "corrupt", groupId, message: `the log of group ${groupId} has lost a write` })
    )
    return {
      ...raftLog,
      destroy: (groupIds) =>
        Effect.map(raftLog.destroy(groupIds), () => {
          for (const groupId of groupIds) this.groups.delete(groupId)
        }),
      mismatches: () => atOpen.filter(({ groupId = 0 }) => this.groups.has(groupId))
    }
  }

  private clear(op: WriteOp): void {
    if (op.type !== "deleteRange" && op.type !== "deleteFrom") return
    const end = op.type === "deleteRange" ? op.end : EMPTY
    this.mismatches = this.mismatches.flatMap((one) => {
      if (one.cf !== op.cf || !rangesOverlap(one.start, one.end, op.start, end)) return [one]
      const before = compareBytes(one.start, op.start) < 0 ? [{ ...one, end: op.start }] : []
      return compareEnds(end, one.end) < 0 ? [...before, { ...one, start: end }] : before
    })
  }
}
