/**
 * Single writes as the library makes them: updates of a few hot keys, which take turns in the store, and inserts and
 * blind writes, which start at spare timestamps. Ordinary transactions and snapshots use the same keys. The run has two
 * parts:
 *
 * 1. Stores and the scheduler have faults, regions split and merge, and clients are killed while they have a turn. Only
 *    some stores run beside the scheduler's leader. The history must be strictly serializable.
 * 2. In the calm cluster, no write may fail, and the writes must reach turns, waits and spares.
 */
import { type KvError, ownTransaction, type Transaction } from "@reefkv/client"
import { Rng, type StoreKind } from "@reefkv/sim"
import { Effect } from "effect"
import type { Run } from "../../Run.ts"
import type { Workload } from "../../Workload.ts"
import { timeoutsOf } from "../clientSettings.ts"
import { type DrawnTransaction, type ListOperations, listSettings, runListClients } from "../ListClient.ts"
import type { Lists, Reading } from "../Lists.ts"
import { drawCalmGroup, type RunOptions } from "../options.ts"
import { Steps } from "../scenarios/steps.ts"
import { Transacting } from "../scenarios/transactions/transacting.ts"
import { serializable } from "../serializable.ts"
import { whyNotSettled } from "../settled.ts"
import { TxnProcess } from "../TxnProcess.ts"
import { trouble } from "../trouble.ts"
import { BlindWriter } from "./BlindWriter.ts"
import { type Call, insert, update } from "./calls.ts"
import { WriteWatch } from "./WriteWatch.ts"

/** The callers of blind writes. Two of them share each process. */
const blindWriters = 3
/** How long the function of an update works. The longest time outlasts a turn. */
const workMs: ReadonlyArray<readonly [number, number]> = [
  [0, 30],
  [10, 9],
  [400, 1]
]
/** The chance that an insert tries the key of the previous insert, instead of a new one. */
const rivalInserts = 0.5
/** A snapshot pauses this long after it has its timestamp, so that commits pass it. */
const snapshotPauseMs = 30

/** These faults change the scheduler's leader, and leave each member beside its store. */
const groupFaults = (["memberKill", "memberPause", "memberIsolated", "transfers"] as const).map(
  (name) => [name, 1] as const
)

const draw = (seed: number): RunOptions => {
  const drawn = serializable.options(seed)
  const rng = new Rng(`single writes options ${seed}`)
  // In a group, only the node beside the leader takes timestamps. A single scheduler serves every node.
  const members = rng.pick([0, 0, 3])
  const others: ReadonlyArray<StoreKind> = members > 0 ? ["node"] : ["node", "node", "separate", "separate", "plain"]
  return {
    ...drawn,
    stores: 3,
    storeKinds: ["node", rng.pick(others), rng.pick(others)],
    group: drawCalmGroup(seed, drawn.clockDrift, members),
    groupTrouble: members > 0 ? { faults: groupFaults, everyMs: 2_000 } : undefined,
    // A store takes timestamps only within the scheduler's reserved window.
    scheduler: { ...drawn.scheduler, tsoSaveIntervalMs: rng.pick([300, 2_000]), schedulers: [] },
    store: { ...drawn.store, regionSplitBytes: 4_000, regionMaxBytes: 6_000 },
    clients: blindWriters + 5,
    keys: rng.pick([1, 1, 2]),
    troubleMs: 3_000,
    thinkMs: rng.pick([4, 15]),
    admin: [
      ["splitAtStore", 1],
      ["transferLeaderAtStore", 1]
    ],
    adminEveryMs: 300,
    mergeEveryMs: 300
  }
}

type Step = (txn: Transaction, reading: Reading) => Effect.Effect<unknown, KvError>

/** Returns the operations of all clients, which share the key of the latest insert. */
const makeOperations = () => {
  let insertedKey: string | undefined
  return (lists: Lists, rng: Rng): ListOperations => {
    const append = (txn: Transaction, reading: Reading, key: string) => (values: ReadonlyArray<string>) =>
      reading.append(txn, key, values, lists.newValue(key))
    const single = (step: Step): DrawnTransaction => ({
      options: ownTransaction,
      steps: (txn, reading) => [Effect.suspend(() => step(txn, reading))]
    })

    /** The second key stands for an index entry, which can be in another region. */
    const updating = (writes: "nothing" | "its key" | "two keys"): DrawnTransaction => {
      const [key, ms] = [lists.someKey(rng), rng.weighted(workMs)]
      return single(
        Effect.fnUntraced(function* (txn, reading) {
          txn.announceWrite()
          const values = yield* reading.get(txn, key)
          if (ms > 0) yield* Effect.sleep(ms)
          if (writes !== "nothing") append(txn, reading, key)(values)
          if (writes === "two keys") append(txn, reading, lists.newKey())([])
        })
      )
    }
    const inserting = (): DrawnTransaction => {
      const key = insertedKey !== undefined && rng.chance(rivalInserts) ? insertedKey : lists.newKey()
      insertedKey = key
      return single(
        Effect.fnUntraced(function* (txn, reading) {
          if (txn.presumeAbsence() !== undefined) reading.insert(txn, key, lists.newValue(key))
          else if ((yield* reading.get(txn, key)).length === 0) append(txn, reading, key)([])
        })
      )
    }
    const ordinary = (): DrawnTransaction => {
      const [key, other, isLocking] = [lists.someKey(rng), rng.pick(lists.keys.slice(-3)), rng.chance(0.3)]
      return {
        options: { isolation: "serializable" },
        steps: (txn, reading) => [
          reading.get(txn, other),
          Effect.map(isLocking ? reading.getForUpdate(txn, key) : reading.get(txn, key), append(txn, reading, key))
        ]
      }
    }

    return {
      read: Effect.fnUntraced(function* (from, reading, [key = "", ...others]) {
        yield* reading.get(from, key)
        yield* Effect.sleep(rng.double() * snapshotPauseMs)
        yield* reading.batchGet(from, [...others, ...lists.keys.slice(-4)])
      }),
      transaction: () =>
        rng.weighted([
          [() => updating("its key"), 8],
          [() => updating("two keys"), 1],
          [() => updating("nothing"), 1],
          [inserting, 5],
          [ordinary, 1]
        ])()
    }
  }
}

const besideScheduler = ({ cluster }: Run) => cluster.stores.filter((store) => store.localTso() !== undefined)

/** Keeps moving leaders back beside the scheduler's leader, from where faults and admin requests move them away. */
const attractLeaders = (run: Run): void => {
  const { cluster, options, world } = run
  const endMs = world.nowMs + options.troubleMs
  const attract = (): void => {
    const stores = besideScheduler(run)
    const toStoreId = stores[0]?.storeId
    for (const { id: regionId } of cluster.knownRegions()) {
      const leader = cluster.leaderOf(regionId)?.store
      if (toStoreId === undefined || leader === undefined || stores.includes(leader)) continue
      cluster.scheduler.ask((scheduler) => scheduler.addOperator({ kind: "transfer-leader", regionId, toStoreId }))
    }
  }
  world.repeat(() => (world.nowMs < endMs ? options.adminEveryMs : undefined), attract)
}

const underFaults = (run: Run): void => {
  const { cluster, options } = run
  const watch = new WriteWatch(run)
  const settings = timeoutsOf(options, listSettings)
  const writers: Array<BlindWriter> = []
  const processes = new Map<number, TxnProcess>()
  const blindWriter = (i: number): BlindWriter => {
    const process = processes.getOrInsertComputed(i >> 1, (n) => new TxnProcess(cluster, `client b${n}`, settings))
    writers.push(new BlindWriter(run, `writer ${i}`, process))
    return writers.at(-1) as BlindWriter
  }
  runListClients(
    run,
    {
      deaths: run.rng.pick([0.01, 0.05]),
      lastRequests: ["KvRead", "KvRead", "KvPrewrite"],
      lists: () => ({ keys: options.keys, valuesMax: 24, hasLongKeys: false, isolation: "serializable" }),
      operations: makeOperations(),
      onFrame: (frame) => watch.onFrame(frame)
    },
    (acting, lists) => {
      attractLeaders(run)
      trouble(run, { acting: (i) => (i <= blindWriters ? blindWriter(i) : acting(i)), splitKey: lists.splitKey })
    }
  )
  const busy = () => (writers.every(({ isIdle }) => isIdle) ? undefined : "a call has not ended")
  run.until("the blind writers are idle", busy, 2 * settings.timeoutMs)
  Object.assign(run.counts, watch.counts)
}

const calmClients = 3
const calmRounds = 3
/** A leader that has just been elected, or a client that has just connected, may need no turn or spare at first. */
const calmTriesMax = 5

const inCalm = (run: Run): void => {
  const s = new Steps(run)
  const t = new Transacting(s)
  const watch = new WriteWatch(run)
  s.hand((frame) => {
    watch.onFrame(frame)
    return "pass"
  })
  run.until("the cluster is at rest", () => whyNotSettled(run.cluster), run.options.settleMs)
  s.haltScheduling(true)
  const processes = Array.from({ length: calmClients }, () => t.process())
  let [inserts, updates] = [0, 0]
  const writes: Call<void> = Effect.fnUntraced(function* (client) {
    for (let round = 0; round < calmRounds; round++) {
      yield* update("calm", Effect.sleep(5))(client)
      updates++
      if (!(yield* insert(`calm ${++inserts}`, "")(client))) run.world.fail("a new key exists")
    }
  })
  const missing = () => Object.entries(watch.counts).flatMap(([name, count]) => (count === 0 ? [name] : []))
  for (let tries = 0; missing().length > 0; tries++) {
    s.assert(tries < calmTriesMax, `single writes in a calm cluster have reached no ${missing().join(", no ")}`)
    s.until("a store is beside the scheduler's leader", () => besideScheduler(run).length > 0)
    s.transferLeader("calm", besideScheduler(run)[0]!)
    for (const call of processes.map((process) => t.begin("writes", writes, process))) t.end("writes", call)
  }
  s.assert(t.read("calm")[0] === String(updates), "an update was lost in the calm cluster")
  s.haltScheduling(false)
}

export const singleWrites: Workload = {
  name: "single-writes",
  what: "updates that take turns and writes at spare timestamps, checked for strict serializability and for progress",
  options: draw,
  play: (run) => {
    underFaults(run)
    inCalm(run)
  }
}
