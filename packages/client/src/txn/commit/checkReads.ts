/**
 * Validates the reads of a serializable transaction, by repeating them at its commit timestamp while its written keys
 * are locked. If the results are unchanged, the transaction is equivalent to one that ran entirely at that timestamp.
 *
 * Other writers need not cooperate. The repeated read sees every commit before the timestamp. If it meets a lock, it
 * either waits or pushes the commit timestamp of the lock's owner above its own. A commit that begins later gets a
 * higher timestamp, from the scheduler or by the rules of CommitTimestamps.ts in the storage package.
 */
import { CHECKED_KEYS_MAX, CHECKED_RANGES_MAX, equalBytes, type kvrpcpb, mapKey } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import { endsWithin, type KeyItem } from "../../contract/keys.ts"
import type { Entry } from "../../contract/options.ts"
import { holds } from "../../routing/RegionCache.ts"
import { isKnownToHave } from "../../servers/abilities.ts"
import type { ValidatingReads } from "../attempt/ReadingAttempt.ts"
import { isLastAttempt } from "../call/Call.ts"
import { conflictAt } from "../contract/txnErrors.ts"
import type { Absence, CountRead, KeyRead, RangeRead, ReadSet } from "../reads/ReadSet.ts"
import type { OnlyRead } from "./CommitPlan.ts"
import type { CommittingTxn } from "./CommittingTxn.ts"
import { type Conflict, conflict } from "./Outcome.ts"

/**
 * The limits of one batch of keys that is read again: the number of keys, and the total size of the values that were
 * first read.
 */
const batchKeysMax = 1_024
const batchBytesMax = 4 * 2 ** 20
/** The number of steps of one validation that run concurrently. */
const stepsMax = 8
/** The maximum total size of the read keys and range bounds that a prewrite sends to the store for validation. */
const sentBytesMax = 2 ** 18
/**
 * A validation that meets the locks of more transactions than this gives way. It has most likely lost, and if each
 * member of a crowd waited for all others, the requests would grow with the square of their number.
 */
const awaitedTxnsMax = 4

interface CheckOptions {
  /**
   * If true, the written keys are skipped, because the stores check them in the prewrite. If false, the values that
   * pessimistic locks returned are compared too.
   */
  readonly isPrewritten: boolean
  /** True if no transaction can be waiting for this one, so that the check waits for every lock. */
  readonly hasNoLocks?: boolean
}

/**
 * Returns true if the reads need validation. They do not if the transaction also writes every key that it read, because
 * the prewrite checks those keys for conflicts.
 */
export const needsCheck = ({ recorded, writes }: CommittingTxn): boolean => {
  if (recorded === undefined) return false
  const { hasCounts, isOverflowed, keys, ranges } = recorded.readSet
  if (!recorded.isSettled || isOverflowed || hasCounts || ranges.length > 0) return true
  for (const id of keys.keys()) if (!writes.canConflictAt(id)) return true
  return false
}

/**
 * Returns the transaction's reads if the store that receives the mutations can validate them itself (unchangedReads.ts
 * in the storage package).
 */
export const readsForStore = (txn: CommittingTxn, mutations: ReadonlyArray<KeyItem>): OnlyRead | undefined => {
  const { parts, recorded, startTs, writes } = txn
  if (recorded?.isSettled !== true || startTs === undefined || !isKnownToHave(parts.routing, "readChecks"))
    return undefined
  const { absences, counts, isOverflowed, keys: singles, ranges: pages } = recorded.readSet
  if (isOverflowed || pages.length + counts.size + absences.size > CHECKED_RANGES_MAX) return undefined
  let keysInRanges = 0
  for (const { entries } of pages) keysInRanges += entries?.length ?? Number.POSITIVE_INFINITY
  for (const { count } of counts.values()) keysInRanges += count
  const keys: Array<Uint8Array> = []
  for (const [id, { key }] of singles) if (!writes.canConflictAt(id)) keys.push(key)
  if (Math.max(keys.length, keysInRanges) > CHECKED_KEYS_MAX) return undefined
  const ranges = [...pages, ...counts.values()].map(({ range }) => range)
  let bytes = 0
  for (const { length } of keys) bytes += length
  for (const { end, start } of ranges) bytes += start.length + end.length
  const region = mutations[0] && parts.routing.cache.locate(mutations[0].key)
  if (region === undefined || bytes > sentBytesMax) return undefined
  const emptyAt = (ts: bigint) => [...absences.values()].map(({ rangeAt }) => rangeAt(ts))
  const isInRegion =
    keys.every((key) => holds(region, key)) &&
    [...ranges, ...emptyAt(startTs)].every((range) => holds(region, range.start) && endsWithin(range, region))
  return isInRegion ? { ts: startTs, keys, ranges, emptyAt } : undefined
}

/** Repeats the transaction's reads at `ts`. Returns a conflict if a result differs, and otherwise undefined. */
export const checkReads = (
  txn: CommittingTxn,
  ts: bigint,
  options: CheckOptions
): Effect.Effect<Conflict | undefined, KvError> =>
  Effect.suspend(() => {
    const check = new ReadCheck(txn, ts, options)
    const steps = check.steps(txn.recorded?.readSet)
    const [only] = steps
    const all =
      only !== undefined && steps.length === 1 ? only : Effect.all(steps, { concurrency: stepsMax, discard: true })
    return Effect.matchEffect(all, {
      onSuccess: () => Effect.undefined,
      onFailure: (error) => (error.reason === "conflict" ? Effect.succeed(conflict(error)) : Effect.fail(error))
    })
  })

/** One validation, divided into steps. A step that finds a change fails with a conflict. */
class ReadCheck {
  private readonly txn: CommittingTxn
  private readonly startTs: bigint
  private readonly ts: bigint
  private readonly isPrewritten: boolean
  private readonly hasNoLocks: boolean

  constructor(txn: CommittingTxn, ts: bigint, { hasNoLocks = false, isPrewritten }: CheckOptions) {
    this.txn = txn
    // A transaction that has read or locked something has a timestamp.
    this.startTs = txn.startTs as bigint
    this.ts = ts
    this.isPrewritten = isPrewritten
    this.hasNoLocks = hasNoLocks
  }

  steps(readSet: ReadSet | undefined): Array<Effect.Effect<void, KvError>> {
    const keys: Array<KeyRead> = []
    for (const [id, read] of readSet?.keys ?? []) if (!this.isCheckedByStore(id)) keys.push(read)
    if (!this.isPrewritten) {
      for (const { key, value } of this.txn.writes.lockedValues) {
        keys.push({ key, value, bytes: value?.length ?? 0, isCopied: true })
      }
    }
    return [
      ...batchesOf(keys).map((batch) => this.checkKeys(batch)),
      ...(readSet?.ranges ?? []).map((read) => this.checkRange(read)),
      ...Array.from(readSet?.counts.values() ?? [], (read) => this.checkCount(read)),
      ...Array.from(readSet?.absences.values() ?? [], (absence) => this.checkAbsence(absence))
    ]
  }

  private isCheckedByStore(id: string): boolean {
    return this.isPrewritten && this.txn.writes.canConflictAt(id)
  }

  private checkKeys(batch: ReadonlyArray<KeyRead>): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const notCopied = batch.filter(({ isCopied }) => !isCopied)
      const before =
        notCopied.length === 0 ? [] : yield* this.txn.readsAt(this.startTs).batchGet(notCopied.map(keyOnly))
      const now = yield* this.readsNow(undefined).batchGet(batch.map(keyOnly))
      let next = 0
      for (const [i, { isCopied, isPresence, key, value }] of batch.entries()) {
        const isSame = isPresence ? now[i] !== undefined : isSameValue(isCopied ? value : before[next++], now[i])
        if (!isSame) return yield* changedAt(key)
      }
    })
  }

  private checkRange(read: RangeRead): Effect.Effect<void, KvError> {
    return Effect.gen({ self: this }, function* () {
      const { buffered, entries, keysOnly, range, reverse, scanStart } = read
      const counts = ([key]: Entry): boolean => {
        const id = mapKey(key)
        return !(this.isCheckedByStore(id) || (buffered !== undefined && this.txn.writes.had(id, buffered)))
      }
      const scan = (reads: ValidatingReads) => Stream.filter(reads.scan({ ...range, keysOnly, reverse }), counts)
      const before = entries?.filter(counts) ?? (yield* Stream.runCollect(scan(this.txn.readsAt(this.startTs))))
      // Read at most one entry more than before. That is enough to prove a difference, however much the range has
      // grown.
      const now = yield* Stream.runCollect(Stream.take(scan(this.readsNow(scanStart)), before.length + 1))
      const key = firstDifference(before, now)
      if (key === undefined) return
      this.txn.contended = scanStart
      return yield* conflictAt(key, "is in a range that was read, and then changed by another transaction")
    })
  }

  /**
   * Validates a count. Only the number of keys is compared, because the transaction did not see the keys or their
   * values.
   */
  private checkCount({ count, range, scanStart }: CountRead): Effect.Effect<void, KvError> {
    return Effect.flatMap(this.readsNow(scanStart).count(range, count + 1), (now) => {
      if (now === count) return Effect.void
      this.txn.contended = scanStart
      return Effect.fail(
        conflictAt(scanStart, "begins a range that was counted, and then changed by another transaction")
      )
    })
  }

  private checkAbsence({ isOfKind, keysMax, rangeAt }: Absence): Effect.Effect<void, KvError> {
    // A key that the transaction deletes is absent for its own reads, and after its commit.
    const isDeleted = (key: Uint8Array): boolean => {
      const own = this.txn.writes.find(key)
      return own !== undefined && own.value === undefined
    }
    return Effect.flatMap(this.readsNow(undefined).peekKeys(rangeAt(this.ts), keysMax + 1), (keys) => {
      const key = keys.find((one) => isOfKind(one) && !isDeleted(one)) ?? keys[keysMax]
      return key === undefined
        ? Effect.void
        : Effect.fail(conflictAt(key, "has changed what the transaction has counted"))
    })
  }

  /**
   * Returns a reader at the validation timestamp. If it is used to repeat a scan, `scanStart` is that scan's start key.
   */
  private readsNow(scanStart: Uint8Array | undefined): ValidatingReads {
    const { txn } = this
    // To avoid a deadlock, abort instead of waiting for the lock of a newer transaction. The prewrite follows the same
    // rule.
    const giveWay = (locks: ReadonlyArray<kvrpcpb.LockInfo>): KvError | undefined => {
      const newer = locks.find(({ lockVersion }) => lockVersion > (txn.lockTs ?? this.startTs))
      const lock = newer ?? (this.isCrowd(locks) ? locks[0] : undefined)
      if (lock === undefined) return undefined
      txn.contended = scanStart
      const holder = newer === undefined ? "another" : "a newer"
      return conflictAt(txn.parts.routing.codec.decodeKey(lock.key), `was read, and is locked by ${holder} transaction`)
    }
    // The commits behind this one may not need the locked key.
    const leaveTurn = (): undefined => void txn.rangeTurn?.leave()
    return txn.readsAt(this.ts, { giveWay: this.hasNoLocks ? leaveTurn : giveWay, isCheck: this.isPrewritten })
  }

  /** A rerun that has waited for its locks keeps its turn, and a last attempt has no other chance. */
  private isCrowd(locks: ReadonlyArray<kvrpcpb.LockInfo>): boolean {
    const { call, hasTwoTimestamps } = this.txn
    const holders = new Set(locks.map(({ lockVersion }) => lockVersion))
    return holders.size > awaitedTxnsMax && !hasTwoTimestamps && !isLastAttempt(call)
  }
}

const keyOnly = ({ key }: KeyRead) => key

const isSameValue = (a: Uint8Array | undefined, b: Uint8Array | undefined): boolean =>
  a === undefined || b === undefined ? a === b : equalBytes(a, b)

const changedAt = (key: Uint8Array): KvError => conflictAt(key, "was read, and then changed by another transaction")

const batchesOf = (keys: ReadonlyArray<KeyRead>): Array<Array<KeyRead>> => {
  const batches: Array<Array<KeyRead>> = []
  let bytes = 0
  for (const read of keys) {
    const last = batches.at(-1)
    bytes += read.bytes
    if (last !== undefined && last.length < batchKeysMax && bytes <= batchBytesMax) last.push(read)
    else {
      batches.push([read])
      bytes = read.bytes
    }
  }
  return batches
}

/** Returns the first key that was inserted, deleted or changed. Both lists must be sorted in the same direction. */
const firstDifference = (before: ReadonlyArray<Entry>, now: ReadonlyArray<Entry>): Uint8Array | undefined => {
  for (const [i, [key, value]] of before.entries()) {
    const other = now[i]
    if (other === undefined) return key
    if (!equalBytes(key, other[0])) return now.some(([one]) => equalBytes(one, key)) ? other[0] : key
    if (!equalBytes(value, other[1])) return key
  }
  return now[before.length]?.[0]
}
