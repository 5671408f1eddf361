/**
 * Scenarios that check the guarantees of transactions when clients stop, and when leaders and regions change during a
 * transaction.
 */
import type { KvError, Transaction } from "@reefkv/client"
import { composeTimestamp } from "@reefkv/wire"
import { Effect, Result, Stream } from "effect"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { Transacting, textOfValue, writeAll } from "./transacting.ts"

/**
 * How soon a request that waits for a lock must continue after the lock is gone. Without a wake-up it would wait for up
 * to a second.
 */
const wokenMs = 500
/**
 * The time within which a deadlock must be detected and both transactions must finish. Without a detector, each lock
 * wait would take a second.
 */
const deadlockMs = 900

/** Restarts a leader's store or transfers a leader, at a random moment within the next `ms`. */
const troubleWithin = (s: Steps, ms: number): void => {
  s.forMs(s.rng.double() * ms)
  const { store } = s.leader(s.rng.pick(["!", "z"]))
  if (s.rng.chance(0.5)) s.restart(store)
  else s.transferLeader("z", s.followers("z")[0])
}

/**
 * Runs two transactions that both read two keys. Each deletes a different key if both keys exist. Returns the values
 * that remain.
 */
const leaveOne = (
  s: Steps,
  read: (txn: Transaction, key: string) => Effect.Effect<Uint8Array | undefined, KvError>
): ReadonlyArray<string> => {
  const t = new Transacting(s)
  const keys = ["a", "z"]
  t.splitOverStores("m")
  t.do("fill", (client) => client.transaction(writeAll(keys)))
  const begun = keys.map((key) =>
    t.begin(`delete ${key}`, (client) =>
      client.transaction((txn) =>
        Effect.gen(function* () {
          const found = yield* Effect.forEach(keys, (one) => read(txn, one))
          yield* Effect.sleep(100)
          if (found.every((value) => value !== undefined)) txn.delete(key)
        })
      )
    )
  )
  troubleWithin(s, 100)
  for (const one of begun) t.end("a delete", one)
  return t.read(...keys).filter((value) => value !== "")
}

/** Adds 1 under a lock; `onLocked` runs before the new value is written. */
const add = (
  txn: Transaction,
  key: string,
  onLocked: Effect.Effect<void> = Effect.void
): Effect.Effect<void, KvError> =>
  Effect.gen(function* () {
    const value = yield* txn.getForUpdate(key)
    yield* onLocked
    txn.put(key, String(Number(textOfValue(value)) + 1))
  })

/**
 * Runs `change` while one transaction holds a lock and a second transaction waits for that lock. The waiter must
 * continue soon after the holder ends.
 */
const waitDuring = (s: Steps, change: (t: Transacting) => void): void => {
  const t = new Transacting(s)
  const lock = { isHeld: false, isFree: false }
  const holder = t.begin("the holder", (client) =>
    client.transaction((txn) =>
      add(
        txn,
        "m",
        Effect.gen(function* () {
          lock.isHeld = true
          while (!lock.isFree) yield* Effect.sleep(1)
        })
      )
    )
  )
  s.until("the lock is held", () => lock.isHeld)
  const waiter = t.begin("the waiter", (client) => client.transaction((txn) => add(txn, "m")))
  t.untilWaiting(1)
  change(t)
  // The request must be waiting again after the change.
  t.untilWaiting(1)
  lock.isFree = true
  t.end("the holder", holder)
  t.end("the waiter", waiter)
  const tookMs = waiter.endedMs - holder.endedMs
  s.assert(tookMs < wokenMs, `the waiter ended ${tookMs.toFixed(0)} ms after the holder`)
  s.assert(t.read("m")[0] === "2", "an addition was lost")
}

export const transactions: Scenarios = {
  "txn/write-skew": {
    what: "two transactions that read what the other one deletes both commit: a snapshot allows it",
    plot: (s) => {
      const left = leaveOne(s, (txn, key) => txn.get(key))
      s.assert(left.length === 0, `${left} is left, so one transaction has seen the other one`)
    }
  },
  "txn/no-write-skew-with-locks": {
    what: "of two transactions that lock what the other one deletes, the second sees the delete",
    plot: (s) => {
      const left = leaveOne(s, (txn, key) => txn.getForUpdate(key))
      s.assert(left.length === 1, "both transactions have deleted their key")
    }
  },
  "txn/deadlock-between-stores": {
    what: "a deadlock of transactions that wait on different stores is found at once, also by a new detector",
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      for (let round = 1; round <= 2; round++) {
        const startedMs = s.world.nowMs
        const begun = [["a", "z"] as const, ["z", "a"] as const].map(([first, second]) =>
          t.begin("two additions", (client) =>
            client.transaction((txn) => Effect.andThen(add(txn, first, Effect.sleep(50)), add(txn, second)))
          )
        )
        for (const one of begun) t.end("two additions", one)
        const tookMs = s.world.nowMs - startedMs
        s.assert(tookMs < deadlockMs, `two transactions in a deadlock needed ${tookMs.toFixed(0)} ms`)
        s.assert(t.read("a", "z").join() === `${2 * round},${2 * round}`, "an addition was lost")
        // Move the deadlock detector, which runs on the leader of the first region.
        s.transferLeader("!", s.followers("!")[0])
      }
    }
  },
  "txn/deadlock-at-first-lock": {
    what: "a deadlock between stores is found at once, although one of its waits began before any lock was held",
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      const startedMs = s.world.nowMs
      const bodies = [
        (txn: Transaction) => Effect.andThen(add(txn, "z", Effect.sleep(200)), add(txn, "a")),
        (txn: Transaction) =>
          Effect.all([Effect.delay(add(txn, "z"), 80), Effect.delay(add(txn, "a"), 100)], {
            concurrency: 2,
            discard: true
          })
      ]
      const begun = bodies.map((body) => t.begin("two additions", (client) => client.transaction(body)))
      for (const one of begun) t.end("two additions", one)
      const tookMs = s.world.nowMs - startedMs
      s.assert(tookMs < deadlockMs, `two transactions in a deadlock needed ${tookMs.toFixed(0)} ms`)
      s.assert(t.read("a", "z").join() === "2,2", "an addition was lost")
    }
  },
  "txn/many-lock-waits": {
    what: "of many transactions that wait for one lock, each continues soon after the one before it",
    plot: (s) => {
      const t = new Transacting(s)
      const clients = 8
      const startedMs = s.world.nowMs
      const begun = Array.from({ length: clients }, () =>
        t.begin("an addition", (client) => client.transaction((txn) => add(txn, "k", Effect.sleep(5))))
      )
      for (const one of begun) t.end("an addition", one)
      const tookMs = s.world.nowMs - startedMs
      s.assert(tookMs < deadlockMs, `${clients} transactions on one key needed ${tookMs.toFixed(0)} ms`)
      s.assert(t.read("k")[0] === String(clients), "an addition was lost")
    }
  },
  "txn/lock-wait-at-split": {
    what: "a request that waits for a lock continues when the lock is removed in a new region, at another store",
    plot: (s) =>
      waitDuring(s, (t) => {
        t.split("x")
        s.transferLeader("m", s.followers("m")[0])
      })
  },
  "txn/lock-wait-at-leader-change": {
    what: "a request that waits for a lock continues when the lock is removed at a new leader",
    plot: (s) => waitDuring(s, () => s.transferLeader("m", s.followers("m")[0]))
  },
  "txn/long-transaction": {
    what: "the locks of a running transaction do not expire, however long it takes",
    plot: (s) => {
      const t = new Transacting(s)
      let attempts = 0
      const long = t.begin("a long transaction", (client) =>
        client.transaction((txn) =>
          Effect.suspend(() => {
            attempts++
            return add(txn, "k", Effect.sleep(7_000))
          })
        )
      )
      s.forMs(500)
      const other = t.begin("another one", (client) => client.transaction((txn) => add(txn, "k")))
      t.end("a long transaction", long)
      t.end("another one", other)
      s.assert(attempts === 1, `the transaction has lost its lock and began ${attempts} times`)
    }
  },
  "txn/lock-expires-under-its-client": {
    what: "a client that was paused longer than its lock lives does not overwrite what others have written since",
    plot: (s) => {
      const t = new Transacting(s)
      const process = t.process()
      let isLocked = false
      const paused = t.begin(
        "the paused client",
        (client) =>
          client.transaction((txn) =>
            add(
              txn,
              "k",
              Effect.andThen(
                Effect.sync(() => {
                  isLocked = true
                }),
                Effect.sleep(20)
              )
            )
          ),
        process
      )
      s.until("the key is locked", () => isLocked)
      process.host.pause()
      t.do("another client", (client) => client.transaction((txn) => add(txn, "k")))
      process.host.resume()
      t.end("the paused client", paused)
      s.assert(t.read("k")[0] === "2", "an addition was lost")
    }
  },
  "txn/leader-that-was-away": {
    what: "a store that leads again sees the versions that another leader has written meanwhile",
    plot: (s) => {
      const t = new Transacting(s)
      const addOptimistically = (afterRead: Effect.Effect<void>) =>
        t.begin("an addition", (client) =>
          client.transaction((txn) =>
            Effect.gen(function* () {
              const value = textOfValue(yield* txn.get("k"))
              yield* afterRead
              txn.put("k", String(Number(value) + 1))
            })
          )
        )
      t.end("an addition", addOptimistically(Effect.void))
      const slow = { hasRead: false, mayWrite: false }
      const interrupted = addOptimistically(
        Effect.gen(function* () {
          slow.hasRead = true
          while (!slow.mayWrite) yield* Effect.sleep(1)
        })
      )
      s.until("the slow client has read", () => slow.hasRead)
      const { store } = s.leader("k")
      s.transferLeader("k", s.followers("k")[0])
      t.end("an addition", addOptimistically(Effect.void))
      s.transferLeader("k", store)
      slow.mayWrite = true
      t.end("the slow client", interrupted)
      s.assert(t.read("k")[0] === "3", "an addition was lost")
    }
  },
  "txn/snapshot-below-the-safe-point": {
    what: "a snapshot that is older than the safe point of garbage collection returns its value or an error, never nothing",
    plot: (s) => {
      const t = new Transacting(s)
      t.do("write", (client) => client.transaction(writeAll(["k"])))
      const readLater = t.openSnapshot("k")
      t.do("delete", (client) => client.transaction((txn) => Effect.sync(() => txn.delete("k"))))
      t.do("collect garbage", (client) => client.collectGarbage({ historyMs: 0 }))
      s.until("both versions are deleted", () => s.stores.every((store) => s.entries(store) === 0))
      const old = readLater("k")
      s.until("the read ends", () => old.result !== undefined)
      const refused = old.result !== undefined && Result.isFailure(old.result) ? old.result.failure : undefined
      s.assert(refused?.code === "history-collected", `a read of deleted versions ended with "${refused?.message}"`)
    }
  },
  "txn/stale-read-of-a-replica-that-lags": {
    what: "a replica does not serve a read at an earlier timestamp before it has all commits up to that",
    plot: (s) => {
      const t = new Transacting(s)
      t.do("a write", (client) => client.transaction(writeAll(["k"])))
      s.isolate(s.followers("k")[0])
      t.do("a delete", (client) => client.transaction((txn) => Effect.sync(() => txn.delete("k"))))
      const timestamp = t.do("a timestamp", (client) => client.snapshot().timestamp)
      // Repeat the read, because each snapshot reads from a random replica.
      for (let i = 0; i < 6; i++) {
        const read = t.openSnapshot("k", { timestamp, fromReplicas: true })
        s.assert(t.end("a stale read", read("k")) === "", "a replica that lags has served a stale read")
      }
    }
  },
  "txn/read-in-the-future": {
    what: "a read in the future, at the leader or at another replica, hides no later commit",
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      for (let i = 0; i < 12; i++) {
        const key = `k${i}`
        const timestamp = t.do("a timestamp", (client) => client.snapshot().timestamp) + composeTimestamp(300, 0)
        // With `fromReplicas`, each read goes to a random replica.
        t.do("a read", (client) => {
          const future = client.snapshot({ timestamp, fromReplicas: i > 1 })
          return i % 2 === 0 ? Effect.asVoid(future.get(key)) : Stream.runDrain(future.scan({ prefix: key }))
        })
        t.do("a write", (client) => client.transaction(writeAll([key])))
        s.assert(t.read(key).join() === "new", "an acknowledged commit is invisible")
        s.forMs(400)
      }
      s.assert(s.sumOf("readsByReplica") > 0, "no follower has served a read")
    }
  },
  "txn/read-a-minute-ahead": {
    what: "a read about a minute ahead hides no later commit, even if its timestamp becomes near while it waits",
    options: { store: { electionTicks: 100, leaseMs: 800 } },
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      // Go from the farthest timestamp to the nearest. Once a store has seen a future timestamp that counts as near,
      // all later commits use two phases.
      for (let aheadMs = 60_500; aheadMs > 59_800; aheadMs -= s.rng.between(50, 150)) {
        const key = `k${aheadMs}`
        const followers = s.followers(key).map(({ host }) => host)
        const leader = s.leader(key).store.host
        const now = t.do("a timestamp", (client) => client.snapshot().timestamp)
        const options = { timestamp: now + composeTimestamp(aheadMs, 0), fromReplicas: s.rng.chance(0.2) }
        s.hand(({ from, to }) => (from === leader && followers.includes(to) ? "hold" : "pass"))
        const slow = t.begin("a slow write", (client) => client.transaction(writeAll([key])))
        s.forMs(40)
        const isScan = s.rng.chance(0.5)
        const read = t.begin("a read", (client) => {
          const future = client.snapshot(options)
          return isScan ? Stream.runDrain(future.scan({ prefix: key })) : Effect.asVoid(future.get(key))
        })
        s.forMs(s.rng.between(250, 400))
        s.hand(undefined)
        s.cluster.network.release()
        t.end("the slow write", slow)
        t.end("the read", read)
        // Wait until the store has raised its limit for calculated timestamps, which it does once a second.
        s.forMs(1_100)
        t.do("a write", (client) => client.transaction(writeAll([`${key} later`])))
        s.assert(t.read(key, `${key} later`).join() === "new,new", "an acknowledged commit is invisible")
      }
    }
  },
  "txn/lock-met-in-the-future": {
    what: "a read in the future that meets a lock does not move that transaction's commit there",
    plot: (s) => {
      const t = new Transacting(s)
      const [left] = t.splitOverStores("m")
      const timestamp = t.do("a timestamp", (client) => client.snapshot().timestamp) + composeTimestamp(30_000, 0)
      // This read in the future makes the following transaction commit in two phases.
      t.do("a read", (client) => client.snapshot({ timestamp }).batchGet(["a", "z"]))
      let isCommitting = false
      s.hand(({ label, to }) => {
        if (to !== left.host || !label.endsWith("KvCommit")) return "pass"
        isCommitting = true
        return "lose"
      })
      const writer = t.begin("a write of two keys", (client) => client.transaction(writeAll(["a", "z"])))
      s.until("both keys are locked", () => isCommitting)
      t.do("a read of the lock", (client) => client.snapshot({ timestamp }).get("z"))
      s.hand(undefined)
      t.end("the write", writer)
      s.assert(t.read("a", "z").join() === "new,new", "an acknowledged commit is invisible")
    }
  },
  "found/batch-get-of-a-lock": {
    what: "a batch get that meets the lock of a killed client returns once the lock has expired",
    plot: (s) => {
      const t = new Transacting(s)
      const [left, right] = t.splitOverStores("m")
      const process = t.process()
      s.hand(({ from, label, to }) => {
        if (from === left.host && label.endsWith("KvPrewrite answer")) s.world.after(0, undefined, () => process.kill())
        return to === right.host && label.endsWith("KvPrewrite") ? "lose" : "pass"
      })
      t.begin("a write of two keys", (client) => client.transaction(writeAll(["a", "z"])), process)
      s.until("the client is killed", () => process.host.phase === "down" && process.host.generation > 1)
      s.hand(undefined)
      s.assert(t.read("a", "z").join() === ",", "half of a transaction was written")
    }
  },
  "found/lost-locks-of-a-transaction-without-writes": {
    what: "a transaction that only locks and reads runs again if it has lost a lock before its end",
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      const lock = { isHeld: false, isLost: false }
      const reader = t.begin("a read with locks", (client) =>
        client.transaction((txn) =>
          Effect.gen(function* () {
            const first = yield* txn.getForUpdate("a")
            lock.isHeld = true
            while (!lock.isLost) yield* Effect.sleep(1)
            return [first, yield* txn.getForUpdate("z")].map(textOfValue).join()
          })
        )
      )
      s.until("the first key is locked", () => lock.isHeld)
      // Garbage collection aborts all transactions that began earlier, so the reader loses its lock.
      t.do("collect garbage", (client) => client.collectGarbage({ historyMs: 0 }))
      t.do("a write of both keys", (client) => client.transaction(writeAll(["a", "z"])))
      lock.isLost = true
      const found = t.end("a read with locks", reader)
      s.assert(found === "new,new", `the transaction has read [${found}], half of another one`)
    }
  },
  "found/lock-wait-longer-than-an-attempt": {
    what: "a client whose attempts are shorter than a lock wait still finds out that the holder of the lock was killed",
    plot: (s) => {
      const t = new Transacting(s)
      const killed = t.process()
      let isLocked = false
      const lock = Effect.sync(() => {
        isLocked = true
      })
      t.begin(
        "the killed client",
        (client) => client.transaction((txn) => add(txn, "k", Effect.andThen(lock, Effect.never))),
        killed
      )
      s.until("the key is locked", () => isLocked)
      killed.kill()
      const hasty = t.process({ attemptTimeoutMs: 400 })
      t.do("an addition", (client) => client.transaction((txn) => add(txn, "k")), hasty)
      s.assert(t.read("k")[0] === "1", "the killed client has written")
    }
  }
}
