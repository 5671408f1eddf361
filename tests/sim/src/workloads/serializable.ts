/**
 * Runs serializable transactions on lists, while the cluster has faults, regions split and merge, old versions are
 * collected and clients are killed. The checker rejects every dependency cycle, including cycles through real-time
 * order.
 *
 * A key gets only a few values before a new key takes its place. As a result, many reads find no key or an empty range
 * shortly before another transaction creates the key.
 *
 * Some writers use snapshot isolation, with one-phase and async commit. These writers read only keys that they write or
 * lock, so they cannot cause a cycle by themselves. A serializable transaction must detect their writes although they
 * take no part in its checks.
 */
import type { Isolation, KvError, Transaction } from "@reefkv/client"
import { Rng } from "@reefkv/sim"
import { Effect } from "effect"
import type { Workload } from "../Workload.ts"
import { drawCollecting } from "./collecting.ts"
import { type ListOperations, type ListWorkload, type Reader, runListClients } from "./ListClient.ts"
import type { Lists, Reading } from "./Lists.ts"
import { drawSmallOptions, type RunOptions } from "./options.ts"
import { trouble } from "./trouble.ts"

/** Share of runs in which even the snapshot writers commit several keys in two phases. */
const longKeys = 0.1
/** Share of transactions that use snapshot isolation. */
const snapshotWriters = 0.25
/**
 * `lockingTransactions` is the share of transactions that lock keys. `lockingSteps` is the share of those transactions'
 * steps that take a lock.
 */
const lockingTransactions = 0.3
const lockingSteps = 0.5
/** Share of locks that follow a read, which often covers the same key. */
const readsBeforeLocks = 0.5
/** Share of writes that insert a list without a read. */
const inserts = 0.1
/** Share of scans that return no values. */
const keysOnlyScans = 0.15

const draw = (seed: number): RunOptions => {
  const drawn = drawSmallOptions(seed)
  const rng = new Rng(`serializable options ${seed}`)
  return {
    ...drawn,
    scheduler: { ...drawn.scheduler, ...drawCollecting(seed), patrolIntervalMs: 50 },
    stores: rng.pick([3, 3, 4]),
    clients: rng.pick([4, 6]),
    keys: rng.pick([3, 5, 8]),
    troubleMs: rng.pick([2_000, 4_000]),
    thinkMs: rng.pick([2, 10]),
    faultEveryMs: rng.pick([300, 1_000]),
    admin: [
      ["splitAtStore", 4],
      ["movePeer", 1],
      ["transferLeaderAtStore", 1]
    ],
    adminEveryMs: rng.pick([100, 300]),
    mergeEveryMs: rng.pick([100, 300]),
    apiVersion: "V1"
  }
}

type Step = Effect.Effect<unknown, KvError>

/**
 * The kinds of read. Many runs use only one kind, because a cycle often needs the same bug in two transactions, and
 * other kinds of read would hide it.
 */
const readKinds = ["keys", "ranges", "limits", "reverse limits"] as const
const drawReadKinds = (rng: Rng) => (rng.chance(0.6) ? [rng.pick(readKinds)] : readKinds)

/**
 * Builds the operations of the clients. `shared` is the random source for the choices that all clients of a run have in
 * common.
 */
export const serializableOperations = (
  shared: Rng,
  isolation: Isolation,
  through = (reader: Reader) => reader
): ListWorkload["operations"] => {
  const kinds = drawReadKinds(shared)
  return (lists, rng) => operationsOf(lists, rng, isolation, kinds, through)
}

const operationsOf = (
  lists: Lists,
  rng: Rng,
  isolation: Isolation,
  kinds: ReadonlyArray<(typeof readKinds)[number]>,
  through: (reader: Reader) => Reader
): ListOperations => {
  const read: ListOperations["read"] = (reader, reading, keys) => {
    const from = through(reader)
    const kind = rng.pick(kinds)
    if (kind === "keys")
      return rng.chance(0.5) ? reading.batchGet(from, keys) : Effect.asVoid(reading.get(from, rng.pick(keys)))
    const keysOnly = rng.chance(keysOnlyScans)
    if (kind === "ranges") {
      return reading.scanRange(from, lists.someRange(rng, rng.pick([0, 1, 3])), { keysOnly, reverse: rng.chance(0.5) })
    }
    const options = { keysOnly, reverse: kind === "reverse limits", limit: rng.pick([1, 1, 2]) }
    return reading.scanRange(from, lists.someRange(rng, rng.pick([1, 3])), options)
  }

  const readOrLock = (txn: Transaction, reading: Reading, isLocking: boolean): Step => {
    const keys = [lists.someKey(rng), lists.someKey(rng)]
    if (!isLocking || !rng.chance(lockingSteps)) return read(txn, reading, keys)
    const lock = rng.chance(0.7) ? reading.getForUpdate(txn, rng.pick(keys)) : reading.lock(txn, keys)
    return rng.chance(readsBeforeLocks) ? Effect.andThen(read(txn, reading, keys), lock) : lock
  }
  const write = (txn: Transaction, reading: Reading, isLocking: boolean): Step => {
    const key = lists.someKey(rng)
    const value = lists.newValue(key)
    if (rng.chance(inserts)) return Effect.sync(() => reading.insert(txn, key, value))
    const found = isLocking && rng.chance(lockingSteps) ? reading.getForUpdate(txn, key) : reading.get(txn, key)
    return Effect.map(found, (values) => reading.append(txn, key, values, value))
  }

  /**
   * The possible sequences of steps in a transaction. Most read first and write last, because write skew needs that
   * order.
   */
  const shapes = [
    [readOrLock, write],
    [readOrLock, write],
    [readOrLock, write],
    [readOrLock, readOrLock, write],
    [readOrLock, write, write],
    [write, readOrLock],
    [readOrLock, write, readOrLock, write],
    [readOrLock, readOrLock],
    [readOrLock],
    [write]
  ]
  return {
    read,
    transaction: () => {
      const isSnapshotWriter = rng.chance(snapshotWriters)
      const isLocking = rng.chance(lockingTransactions)
      const shape = rng.pick(isSnapshotWriter ? [[write], [write, write]] : shapes)
      return {
        options: { isolation: isSnapshotWriter ? "snapshot" : isolation },
        steps: (txn, reading) => shape.map((step) => step(txn, reading, isLocking))
      }
    }
  }
}

/**
 * Builds the workload with transactions of the given isolation level. The history is always checked for strict
 * serializability, so with `"snapshot"` the checker must find cycles.
 */
export const serializableWith = (isolation: Isolation): Workload => ({
  name: "serializable",
  what: "serializable transactions on keys and ranges beside snapshot writers, checked for strict serializability",
  options: draw,
  play: (run) =>
    runListClients(
      run,
      {
        deaths: run.rng.pick([0.003, 0.01, 0.05]),
        lists: () => ({
          keys: run.options.keys,
          valuesMax: run.rng.pick([2, 4, 12]),
          hasLongKeys: run.rng.chance(longKeys),
          isolation: "serializable"
        }),
        operations: serializableOperations(run.rng, isolation)
      },
      (acting, lists) => trouble(run, { acting, splitKey: lists.splitKey })
    )
})

export const serializable = serializableWith("serializable")
