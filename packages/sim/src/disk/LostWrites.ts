/**
 * Simulates the digests (checksums of key ranges) with which an engine detects lost writes. No checksums are computed:
 * the disk remembers which writes it has lost, and a verification reports the lost writes in its range. As with the
 * SQLite engine, a restart forgets which mismatches were found, and only a range delete clears a mismatch.
 *
 * A digest whose rows cannot be read is listed as unreadable until a later verification succeeds in reading them. A
 * restart forgets this list too.
 */
import {
  type ColumnFamily,
  damagedRange,
  EngineError,
  type EngineService,
  type KeyRange,
  type RaftLogService,
  type WriteOp
} from "@reefkv/engine"
import { compareBytes, compareEnds, EMPTY, hex, nextKey, rangesOverlap } from "@reefkv/wire"
import { Effect } from "effect"
import { batchOf } from "./DiskCall.ts"
import { ReadErrors } from "./ReadErrors.ts"

interface Mismatch extends KeyRange {
  readonly cf: ColumnFamily
  isFound: boolean
}

const errorOf = ({ cf, end, start }: Mismatch): EngineError => damagedRange(cf, { start, end }, "simulated")

const unreadableError = ({ cf, end, start }: Mismatch): EngineError =>
  new EngineError({
    reason: "corrupt",
    isUnreadable: true,
    cf,
    range: { start, end },
    message: `the simulated disk could not read the rows from ${hex(start)} to ${hex(end)} in ${cf}`
  })

const overlaps = (one: Mismatch, cf: ColumnFamily, { end, start }: KeyRange): boolean =>
  one.cf === cf && rangesOverlap(one.start, one.end, start, end)

/** The parts of `all` outside of a range. */
const without = (all: ReadonlyArray<Mismatch>, cf: ColumnFamily, { end, start }: KeyRange): ReadonlyArray<Mismatch> =>
  all.flatMap((one) => {
    if (!overlaps(one, cf, { start, end })) return [one]
    const before = compareBytes(one.start, start) < 0 ? [{ ...one, end: start }] : []
    return compareEnds(end, one.end) < 0 ? [...before, { ...one, start: end }] : before
  })

export class LostWrites {
  /** How long one step of a verification takes to return after it has read the rows. */
  stepMs = 1
  /** The ranges that verification steps have covered so far. */
  readonly verified: Array<KeyRange & { readonly cf: ColumnFamily }> = []
  private mismatches: ReadonlyArray<Mismatch> = []
  private unreadable: ReadonlyArray<Mismatch> = []
  private readonly groups = new Set<number>()
  private boundaries: () => ReadonlyArray<Uint8Array> = () => []

  /**
   * Records that the row differs from what was written. In a column family with user data, the mismatch covers the
   * row's whole digest, which is the range between two boundaries.
   */
  addRow(cf: ColumnFamily, key: Uint8Array): void {
    const keys = cf === "raft" ? [key, nextKey(key)] : this.boundaries()
    const start = keys.findLast((one) => compareBytes(one, key) <= 0) ?? EMPTY
    const end = keys.find((one) => compareBytes(one, key) > 0) ?? EMPTY
    this.mismatches = [...this.mismatches, { cf, start, end, isFound: false }]
  }
  /**
   * Records that the Raft group's log differs from what was written. The log reports the mismatch the next time it is
   * opened.
   */
  addGroup(groupId: number): void {
    this.groups.add(groupId)
  }
  /** Returns true if any user data in the range differs from what was written. */
  affects(start: Uint8Array, end: Uint8Array): boolean {
    return this.mismatches.some((one) => one.cf !== "raft" && rangesOverlap(one.start, one.end, start, end))
  }
  /** Marks all mismatches as found without a verification. A real engine can also find mismatches while it writes. */
  reveal(): void {
    for (const one of this.mismatches) one.isFound = true
  }

  engineOn(engine: EngineService, readErrors: ReadErrors = new ReadErrors()): EngineService {
    this.unreadable = []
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
            const digests = this.digestsIn(cf, { start, end })
            const unreadable = digests.filter((digest) => readErrors.failsCheck(cf, digest))
            for (const digest of digests) this.unreadable = without(this.unreadable, cf, digest)
            this.unreadable = [...this.unreadable, ...unreadable]
            const found = this.mismatches.filter(
              (one) => overlaps(one, cf, { start, end }) && !unreadable.some((digest) => overlaps(one, cf, digest))
            )
            for (const one of found) one.isFound = true
            const errors = [...found.map(errorOf), ...unreadable.map(unreadableError)]
            return Effect.as(Effect.sleep(this.stepMs), { next: undefined, found: errors })
          }),
        mismatches: () => [
          ...this.mismatches.filter(({ isFound }) => isFound).map(errorOf),
          ...this.unreadable.map(unreadableError)
        ],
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

  /**
   * Returns the digests that overlap a range. The column family "raft" holds the store's few own records, and has a
   * single digest.
   */
  private digestsIn(cf: ColumnFamily, range: KeyRange): ReadonlyArray<Mismatch> {
    const starts = [EMPTY, ...(cf === "raft" ? [] : this.boundaries().filter((key) => key.length > 0))]
    return starts
      .map((start, at) => ({ cf, start, end: starts[at + 1] ?? EMPTY, isFound: true }))
      .filter((digest) => overlaps(digest, cf, range))
  }

  private clear(op: WriteOp): void {
    if (op.type !== "deleteRange" && op.type !== "deleteFrom") return
    const end = op.type === "deleteRange" ? op.end : EMPTY
    this.mismatches = without(this.mismatches, op.cf, { start: op.start, end })
    this.unreadable = without(this.unreadable, op.cf, { start: op.start, end })
  }
}
