/** Scenarios in which the cluster garbage-collects old versions automatically and reports resolved timestamps. */
import type { Transaction } from "@reefkv/client"
import type { SimStore } from "@reefkv/sim"
import { commandOf } from "@reefkv/storage"
import { codeOfText, EMPTY, epochOf, kvrpcpb, physicalMsOf, services } from "@reefkv/wire"
import { Effect, Result, Stream } from "effect"
import type { CalmChange, Scenarios } from "../calm.ts"
import { bytesOf, type Steps } from "../steps.ts"
import { Transacting, textOfValue, writeAll } from "./transacting.ts"

const lifeMs = 500
const collecting = (gcHoldMaxMs = 60_000, gcLifeTimeMs = lifeMs): CalmChange => ({
  scheduler: { gcLifeTimeMs, gcHoldMaxMs }
})
/**
 * A longer GC life time, for scenarios in which a waiting client holds the safe point. The client renews its hold by
 * reading once a second.
 */
const longLifeMs = 2_500

/** Pads a key so that a transaction with two such keys commits in two phases. */
const longKey = (key: string): string => key.padEnd(2_100, ".")
const put = (t: Transacting, key: string, value: string): void =>
  t.do(`put ${key}`, (client) => client.transaction((txn) => Effect.sync(() => txn.put(key, value))))
const remove = (t: Transacting, key: string): void =>
  t.do(`delete ${key}`, (client) => client.transaction((txn) => Effect.sync(() => txn.delete(key))))
const now = (t: Transacting): bigint => t.do("a timestamp", (client) => client.snapshot().timestamp)

const recordsOf = (store: SimStore, cf: "write" | "lock"): number => {
  let found = 0
  store.running?.engine.latest.scan(cf, { start: EMPTY, end: EMPTY, limit: 10_000 }, () => void found++)
  return found
}
const untilRecords = (s: Steps, cf: "write" | "lock", count: number, stores = s.stores): void =>
  s.until(`${count} records are left in ${cf}`, () => stores.every((store) => recordsOf(store, cf) === count), 15_000)
const resolvedTs = (s: Steps): bigint =>
  s.scheduler("the resolved timestamp", (scheduler) => scheduler.resolvedTimestamps).cluster

/** The value or the error of a read of `k` from the replica on one store. */
const readAt = (s: Steps, store: SimStore, version: bigint): string => {
  let answer: string | undefined
  const command = commandOf(services.Tikv.methods.KvGet)
  for (;;) {
    const region = s.region("k")
    const context = kvrpcpb.Context.create({ regionId: region.id, regionEpoch: epochOf(region), replicaRead: true })
    let isAnswered = false
    s.world.after(0, store.host, () => {
      if (command === undefined) return
      const request = kvrpcpb.GetRequest.create({ context, key: bytesOf("k"), version })
      store.running?.storage?.run(command, request, 0, ({ error, regionError, value }) => {
        isAnswered = true
        if (regionError === undefined) answer = error?.abort ?? textOfValue(value)
      })
    })
    s.until("the replica answers", () => isAnswered)
    if (answer !== undefined) return answer
    s.forMs(20)
  }
}
const loseReportsOf = (s: Steps, store: SimStore): void =>
  s.hand(({ from, label }) => (from === store.host && label.includes("ReportMinResolvedTS") ? "lose" : "pass"))

/** Kills a client whose transaction has committed its primary key `a`. Its key `z`, on another store, stays locked. */
const leaveLock = (s: Steps, t: Transacting): ReadonlyArray<string> => {
  const [, right] = t.splitOverStores("m")
  const process = t.process()
  const keys = [longKey("a"), longKey("z")]
  s.hand(({ from, label, to }) => {
    if (from !== process.host || to !== right.host || !label.endsWith("KvCommit")) return "pass"
    s.world.after(0, undefined, () => process.kill())
    return "lose"
  })
  t.begin("a write of two keys", (client) => client.transaction(writeAll(keys)), process)
  s.until("the client is killed", () => process.host.phase === "down" && process.host.generation > 1)
  return keys
}

export const collection: Scenarios = {
  "gc/versions-go-by-themselves": {
    what: "overwritten versions and deleted keys are gone after the life time, also if they come after a search of their region",
    options: collecting(),
    plot: (s) => {
      const t = new Transacting(s)
      for (const round of [1, 2]) {
        for (let i = 0; i < 40; i++) put(t, "k", `${round} ${i}`)
        put(t, "gone", "soon")
        remove(t, "gone")
        untilRecords(s, "write", 1)
        s.forMs(3 * lifeMs)
      }
      s.assert(t.read("k", "gone").join() === "2 39,", "the newest version is lost")
    }
  },
  "gc/lock-of-a-killed-client": {
    what: "the safe point waits for an old lock, and the stores resolve it as its primary key says",
    options: collecting(),
    plot: (s) => {
      const t = new Transacting(s)
      const keys = leaveLock(s, t)
      s.hand(({ label }) => (label.endsWith("KvCheckTxnStatus") ? "lose" : "pass"))
      // The newer version makes the record of the primary key garbage.
      t.do("a newer write", (client) => client.transaction(writeAll(keys.slice(0, 1))))
      const lockedTs = now(t)
      s.forMs(4 * lifeMs)
      s.assert(resolvedTs(s) < lockedTs, "the resolved timestamp has passed a lock")
      s.hand(undefined)
      untilRecords(s, "lock", 0)
      untilRecords(s, "write", 2)
      s.assert(t.read(...keys).join() === "new,new", "half of a committed transaction is lost")
    }
  },
  "gc/async-commit-of-a-killed-client": {
    what: "the stores commit an abandoned transaction that has all its locks of async commit",
    options: collecting(),
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      const process = t.process()
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvCommit") ? "lose" : "pass"))
      t.do("a write of two keys", (client) => client.transaction(writeAll(["a", "z"])), process)
      process.kill()
      untilRecords(s, "lock", 0)
      s.assert(t.read("a", "z").join() === "new,new", "a committed transaction is lost")
    }
  },
  "gc/snapshot-that-is-still-read": {
    what: "a snapshot keeps its versions while it is read, also through a failover of the scheduler, and not afterwards",
    options: { ...collecting(), members: 3 },
    plot: (s) => {
      const t = new Transacting(s)
      put(t, "k", "old")
      const ts = now(t)
      put(t, "k", "new")
      for (let i = 0; i < 12; i++) {
        if (i === 5) s.cluster.scheduler.kill(true)
        if (i === 7) s.cluster.scheduler.start()
        const found = readAt(s, s.stores[i % 3] as SimStore, ts)
        s.assert(found === "old", `a snapshot in use has read "${found}"`)
        s.forMs(lifeMs / 2)
      }
      untilRecords(s, "write", 1)
      s.assert(
        codeOfText(readAt(s, s.leader("k").store, ts)) === "history-collected",
        "a deleted version is not refused"
      )
    }
  },
  "gc/open-transaction": {
    what: "a transaction that waits for longer than the life time keeps its snapshot and its locks",
    options: collecting(60_000, longLifeMs),
    plot: (s) => {
      const t = new Transacting(s)
      put(t, "k", "old")
      let attempts = 0
      const slowly = (first: (txn: Transaction) => Effect.Effect<unknown, never>, key: string) => (txn: Transaction) =>
        Effect.gen(function* () {
          attempts++
          yield* first(txn)
          yield* Effect.sleep(2.5 * longLifeMs)
          txn.put(key, textOfValue(yield* txn.get("k")))
        })
      for (const [key, first] of [
        ["read", (txn: Transaction) => Effect.orDie(txn.get("k"))],
        ["locked", (txn: Transaction) => Effect.orDie(txn.getForUpdate("locked"))]
      ] as const) {
        const before = t.read("k")[0]
        attempts = 0
        const slow = t.begin("a slow transaction", (client) => client.transaction(slowly(first, key)))
        s.forMs(200)
        put(t, "k", `after ${key}`)
        s.forMs(2 * longLifeMs)
        s.assert(recordsOf(s.leader("k").store, "lock") === Number(key === "locked"), "a live lock was removed")
        t.end("a slow transaction", slow)
        s.assert(attempts === 1 && t.read(key)[0] === before, `the transaction has run ${attempts} times`)
      }
    }
  },
  "gc/holds-are-bounded": {
    what: "after the longest hold a snapshot is refused, and a transaction cannot commit over a conflict whose record is gone",
    options: collecting(lifeMs),
    plot: (s) => {
      const t = new Transacting(s)
      put(t, "k", "old")
      const ts = now(t)
      let isCollected = false
      const late = t.begin("a late transaction", (client) =>
        client.transaction((txn) =>
          Effect.gen(function* () {
            const found = textOfValue(yield* txn.get("k"))
            while (!isCollected) yield* Effect.sleep(10)
            txn.put("k", `after "${found}"`)
          })
        )
      )
      s.forMs(100)
      remove(t, "k")
      for (let i = 0; readAt(s, s.leader("k").store, ts) === "old"; i++) {
        s.assert(i < 40, "a snapshot holds the safe point for longer than it may")
        s.forMs(100)
      }
      untilRecords(s, "write", 0)
      isCollected = true
      s.until("the late transaction ends", () => late.result !== undefined)
      s.assert(t.read("k")[0] !== 'after "old"', "a transaction has overwritten a delete that it did not see")
    }
  },
  "gc/replica-without-the-scheduler": {
    what: "a replica that gets no safe point from the scheduler refuses reads of deleted versions, also after a restart",
    options: collecting(),
    plot: (s, { followers: [deaf] }) => {
      const t = new Transacting(s)
      put(t, "k", "old")
      const ts = now(t)
      s.forMs(200)
      loseReportsOf(s, deaf)
      put(t, "k", "new")
      untilRecords(s, "write", 1)
      s.assert(codeOfText(readAt(s, deaf, ts)) === "history-collected", "a replica has answered from deleted versions")
      // Stop the store gracefully. After a crash it would apply the deletes again, and learn the safe point from them.
      s.stop(deaf)
      s.start(deaf)
      s.untilRunning(deaf)
      s.assert(
        codeOfText(readAt(s, deaf, ts)) === "history-collected",
        "a restarted replica has forgotten the safe point"
      )
    }
  },
  "gc/new-replica-without-the-scheduler": {
    what: "a replica that has its data from a snapshot refuses reads of the versions that were deleted before",
    options: { ...collecting(), stores: 4 },
    plot: (s, { region, spares: [deaf] }) => {
      const t = new Transacting(s)
      put(t, "k", "old")
      const ts = now(t)
      s.forMs(200)
      loseReportsOf(s, deaf)
      put(t, "k", "new")
      untilRecords(s, "write", 1, s.membersOf(region))
      s.addCaughtUp("k", deaf)
      s.assert(
        codeOfText(readAt(s, deaf, ts)) === "history-collected",
        "a new replica has answered from deleted versions"
      )
    }
  },
  "gc/slow-watch": {
    what: "a watch whose reader waits for longer than the life time gets every change",
    options: collecting(60_000, longLifeMs),
    plot: (s) => {
      const t = new Transacting(s)
      const since = now(t)
      const changes = 12
      const pauseOnce = (value: string) => Effect.sleep(value.startsWith("0") ? 3 * longLifeMs : 0)
      const watching = t.begin(
        "a slow watch",
        (client) =>
          client.watch({ prefix: "k", since }).pipe(
            Stream.map(({ value }) => textOfValue(value)),
            Stream.tap(pauseOnce),
            Stream.take(changes),
            Stream.runCollect
          ),
        t.process({ watchBytesMax: 300 })
      )
      for (let i = 0; i < changes; i++) {
        s.forMs(30)
        put(t, "k", `${i}`.padEnd(100))
      }
      s.until("the watch ends", () => watching.result !== undefined, 20_000)
      const got = watching.result && Result.map(watching.result, (values) => values.map(Number).join())
      const all = Array.from({ length: changes }, (_, i) => i).join()
      s.assert(
        got !== undefined && Result.getOrElse(got, ({ message }) => message) === all,
        "the watch has lost changes"
      )
    }
  },
  "gc/idle-regions": {
    what: "the resolved timestamp and the safe point move while regions hibernate, and the former survives a failover",
    options: { ...collecting(), members: 3, store: { hibernateAfterTicks: 30 } },
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      t.do("a write", (client) => client.transaction(writeAll(["a", "z"])))
      s.forMs(6 * lifeMs)
      const reads = () => s.sumOf("readIndexQuestions") + s.sumOf("readsByLease")
      const before = { reads: reads(), ts: resolvedTs(s) }
      s.forMs(4 * lifeMs)
      const ts = resolvedTs(s)
      s.assert(reads() === before.reads, "idle regions were read")
      s.assert(physicalMsOf(ts) - physicalMsOf(before.ts) > 3 * lifeMs, "the resolved timestamp stands still")
      const safePoint = s.scheduler("the safe point", (scheduler) => scheduler.gcSafePoint)
      s.assert(safePoint > before.ts, "the safe point stands still")
      s.hand(({ label }) => (label.includes("ReportMinResolvedTS") ? "lose" : "pass"))
      s.cluster.scheduler.kill(true)
      s.cluster.scheduler.start()
      s.assert(resolvedTs(s) >= ts, "the resolved timestamp has fallen")
      s.hand(undefined)
    }
  }
}
