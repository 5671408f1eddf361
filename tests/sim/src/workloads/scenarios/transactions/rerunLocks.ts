/**
 * Scenarios of the rerun lock, which a transaction takes on the conflicting key when it is retried. They check the
 * lock's guarantees, and that it does no harm when it is lost or when the transaction's function waits for other
 * transactions.
 */
import type { KvError, Transaction, TransactionOptions } from "@reefkv/client"
import { Effect, Result } from "effect"
import type { TxnProcess } from "../../TxnProcess.ts"
import type { Scenario, Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { increment, numberOf, type RunningCall, Transacting, writeAll } from "./transacting.ts"

type Body = (txn: Transaction) => Effect.Effect<unknown, KvError>

const until = (isDone: () => boolean): Effect.Effect<void> =>
  Effect.suspend(() => (isDone() ? Effect.void : Effect.andThen(Effect.sleep(1), until(isDone))))

const failureOf = (s: Steps, begun: RunningCall<unknown>): KvError | undefined => {
  s.until("the call ends", () => begun.result !== undefined, 20_000)
  return begun.result !== undefined && Result.isFailure(begun.result) ? begun.result.failure : undefined
}

/**
 * Begins a transaction whose first attempt conflicts on "k" with `winner`, which runs in another process. All later
 * attempts run the function `rerun`.
 */
const beginRerun = (
  s: Steps,
  t: Transacting,
  process: TxnProcess,
  rerun: Body,
  winner: Body = (txn) => increment(txn, "k")
) => {
  let [runs, hasRead, hasLost] = [0, false, false]
  const first: Body = (txn) =>
    Effect.andThen(
      increment(txn, "k"),
      until(() => {
        hasRead = true
        return hasLost
      })
    )
  const begun = t.begin(
    "the rerun",
    (client) => client.transaction((txn) => (runs++ === 0 ? first(txn) : rerun(txn))),
    process
  )
  s.until("the first run has read", () => hasRead)
  t.do("the winner", (client) => client.transaction(winner))
  hasLost = true
  return begun
}

/** Holds the lock of "k" until the returned function is called. */
const holdLock = (s: Steps, t: Transacting): (() => void) => {
  let [isLocked, isDone] = [false, false]
  const waiting = until(() => {
    isLocked = true
    return isDone
  })
  const holder = t.begin("the holder", (client) =>
    client.transaction((txn) => Effect.andThen(txn.lock(["k"]), waiting))
  )
  s.until("the key is locked", () => isLocked)
  return () => {
    isDone = true
    t.end("the holder", holder)
  }
}

const indexed = (txn: Transaction, work: Effect.Effect<void> = Effect.void) =>
  Effect.map(Effect.tap(increment(txn, "a"), work), (before) => {
    txn.delete(`x${before}`)
    txn.put(`x${before + 1}`, "entry")
  })

const besideQuickWriter = (what: string, slow: Body, options?: TransactionOptions): Scenario => ({
  what,
  plot: (s) => {
    const t = new Transacting(s)
    t.splitOverStores("m")
    let [runs, isDone] = [0, false]
    const quick = t.begin("quick updates", (client) =>
      Effect.repeat(Effect.delay(client.transaction(indexed), 20), { until: () => isDone })
    )
    s.forMs(200)
    const counted: Body = (txn) => {
      runs++
      return slow(txn)
    }
    t.do("the slow transaction", (client) => client.transaction(counted, options))
    isDone = true
    t.end("quick updates", quick)
    s.assert(runs <= 3, `the slow transaction has run ${runs} times`)
  }
})

export const rerunLocks: Scenarios = {
  "txn/slow-writer-of-a-hot-row": besideQuickWriter(
    "a slow transaction commits beside quick ones, which leave rollback records on its index entries",
    (txn) => indexed(txn, Effect.sleep(300))
  ),
  "txn/slow-reader-of-a-hot-row": besideQuickWriter(
    "a slow serializable transaction commits although it only reads the hot row",
    (txn) => Effect.map(Effect.tap(txn.get("a"), Effect.sleep(300)), () => txn.put("b", "report")),
    { isolation: "serializable" }
  ),
  "txn/rerun-reads-after-its-wait": {
    what: "a rerun reads all keys as of the end of its wait, and its insert of a key that was written meanwhile fails",
    plot: (s) => {
      const t = new Transacting(s)
      let [isLocked, seen] = [false, ""]
      const rerun: Body = (txn) =>
        Effect.map(txn.batchGet(["k", "other"]), (values) => {
          seen = values.map(numberOf).join()
          txn.put("k", "mine")
          txn.insert("other", "mine")
        })
      const process = t.process()
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvPessimisticLock") ? "hold" : "pass"))
      const begun = beginRerun(s, t, process, rerun)
      s.until("the rerun asks for its lock", () => s.cluster.network.holding > 0)
      const holder = t.begin("the holder", (client) =>
        client.transaction((txn) =>
          Effect.gen(function* () {
            yield* txn.lock(["k"])
            isLocked = true
            yield* Effect.sleep(100)
            for (const key of ["k", "other"]) txn.put(key, "7")
          })
        )
      )
      s.until("the key is locked", () => isLocked)
      s.hand(undefined)
      s.cluster.network.release()
      t.end("the holder", holder)
      s.assert(failureOf(s, begun)?.reason === "exists", "the insert has not failed")
      s.assert(seen === "7,7", `the rerun has read ${seen}`)
      s.assert(t.read("k", "other").join() === "7,7", "a transaction that has failed has written")
    }
  },
  "txn/rerun-inserts-the-key-of-its-turn": {
    what: "a rerun's insert fails at an existing key that its rerun lock covers",
    plot: (s) => {
      const t = new Transacting(s)
      const begun = beginRerun(s, t, t.process(), (txn) => Effect.sync(() => txn.insert("k", "mine")))
      s.assert(failureOf(s, begun)?.reason === "exists", "the insert has not failed")
      s.assert(t.read("k")[0] === "1", "the insert has replaced a value")
    }
  },
  "txn/rerun-loses-at-another-key": {
    what: "a rerun has a conflict at a key outside its rerun lock that was written after its snapshot",
    plot: (s) => {
      const t = new Transacting(s)
      let [hasRead, isWritten] = [false, false]
      const waiting = until(() => {
        hasRead = true
        return isWritten
      })
      const process = t.process()
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvPessimisticLock") ? "hold" : "pass"))
      const begun = beginRerun(s, t, process, (txn) =>
        Effect.all([increment(txn, "j"), increment(txn, "k"), increment(txn, "l"), waiting])
      )
      s.until("the rerun asks for its lock", () => s.cluster.network.holding > 0)
      t.do("a write before the snapshot", (client) => client.transaction((txn) => increment(txn, "j")))
      s.hand(undefined)
      s.cluster.network.release()
      s.until("the rerun has read", () => hasRead)
      t.do("a write after the snapshot", (client) => client.transaction((txn) => increment(txn, "l")))
      isWritten = true
      t.end("the rerun", begun)
      s.assert(t.read("j", "k", "l").join() === "2,2,2", "an update was lost")
    }
  },
  "txn/turn-lost-and-locked-again": {
    what: "a rerun whose lock has expired does not overwrite a later write, although a late request has locked the key again",
    plot: (s) => {
      const t = new Transacting(s)
      const process = t.process({ attemptTimeoutMs: 400 })
      let [lockRequests, hasRead] = [0, false]
      s.hand(({ from, label }) => {
        if (from !== process.host) return "pass"
        if (label.endsWith("KvPessimisticLock")) return lockRequests++ === 0 ? "hold" : "pass"
        return hasRead && /KvPrewrite$|KvTxnHeartBeat$/.test(label) ? "hold" : "pass"
      })
      const begun = beginRerun(s, t, process, (txn) =>
        Effect.map(increment(txn, "k"), () => {
          hasRead = true
        })
      )
      s.until("the rerun has read", () => hasRead)
      t.do("a later write", (client) => client.transaction((txn) => increment(txn, "k")))
      s.cluster.network.release(({ label }) => label.endsWith("KvPessimisticLock"))
      s.forMs(50)
      s.hand(undefined)
      s.cluster.network.release()
      t.end("the rerun", begun)
      s.assert(t.read("k")[0] === "3", "an update was lost")
    }
  },
  "txn/holder-of-a-turn-dies": {
    what: "the rerun lock of a killed process blocks others for about a second",
    plot: (s) => {
      const t = new Transacting(s)
      const process = t.process()
      let isRunning = false
      const forever = until(() => {
        isRunning = true
        return false
      })
      beginRerun(s, t, process, () => forever)
      s.until("the rerun holds its lock", () => isRunning)
      process.kill()
      const killedMs = s.world.nowMs
      t.do("a write", (client) => client.transaction((txn) => increment(txn, "k")))
      const waitedMs = s.world.nowMs - killedMs
      s.assert(waitedMs > 500 && waitedMs < 1_300, `the write has waited ${waitedMs.toFixed(0)} ms`)
    }
  },
  "txn/rerun-waits-for-a-write": {
    what: "a rerun whose function waits for a write of its key by another process gives up its rerun lock",
    plot: (s) => {
      const t = new Transacting(s)
      let [isRunning, isWritten] = [false, false]
      const waiting = until(() => {
        isRunning = true
        return isWritten
      })
      const begun = beginRerun(s, t, t.process(), (txn) => Effect.andThen(increment(txn, "k"), waiting))
      s.until("the rerun holds its lock", () => isRunning)
      const sinceMs = s.world.nowMs
      t.do("the awaited write", (client) => client.transaction((txn) => increment(txn, "k")))
      s.assert(s.world.nowMs - sinceMs < 1_000, "the write has waited for the function")
      isWritten = true
      t.end("the rerun", begun)
      s.assert(t.read("k")[0] === "3", "an update was lost")
    }
  },
  "txn/rerun-starts-a-write": {
    what: "a transaction that the function of a rerun has started does not wait for the release of its rerun lock",
    plot: (s) => {
      const t = new Transacting(s)
      const process = t.process()
      const client = t.do("connect", Effect.succeed, process)
      let tookMs: number | undefined
      const inner = Effect.gen(function* () {
        const sinceMs = s.world.nowMs
        yield* client.transaction((txn) => increment(txn, "k"))
        tookMs ??= s.world.nowMs - sinceMs
      })
      t.end(
        "the rerun",
        beginRerun(s, t, process, (txn) => Effect.andThen(inner, increment(txn, "k")))
      )
      s.assert(tookMs !== undefined && tookMs < 190, `the inner write has taken ${tookMs} ms`)
      s.assert(t.read("k")[0] === "3", "an update was lost or repeated")
    }
  },
  "txn/lock-and-plain-write": {
    what: "a prewrite that holds one key gives way to a transaction that has locked another one, and then asks for the first",
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      for (const [i, options] of [{}, { attempts: 1 }].entries()) {
        let isLocked = false
        const locking = t.begin("two locks", (client) =>
          client.transaction((txn) =>
            Effect.gen(function* () {
              yield* txn.lock(["z"])
              isLocked = true
              yield* Effect.delay(txn.lock(["a"]), 300)
              yield* writeAll(["a", "z"])(txn)
            })
          )
        )
        s.until("the first key is locked", () => isLocked)
        const sinceMs = s.world.nowMs
        const plain = t.begin("a plain write", (client) => client.transaction(writeAll(["a", "z"]), options))
        t.end("two locks", locking)
        const failure = failureOf(s, plain)
        s.assert(failure?.code === (i === 0 ? undefined : "contention"), `the write has ended with ${failure?.message}`)
        s.assert(s.world.nowMs - sinceMs < 1_000, "the transactions have waited for each other")
      }
    }
  },
  "txn/contention-until-the-timeout": {
    what: "calls that do not fit into their time fail with the code contention, and none is undetermined",
    plot: (s) => {
      const t = new Transacting(s)
      const begun = Array.from({ length: 8 }, () => t.process())
        .flatMap((process, i) => {
          t.do("connect", (client) => client.snapshot().get("k"), process)
          return Array.from({ length: 6 }, () => ({ process, timeoutMs: 150 + 3 * i }))
        })
        .map(({ process, timeoutMs }) =>
          t.begin(
            "an update",
            (client) => client.transaction((txn) => Effect.delay(increment(txn, "k"), 5), { timeoutMs }),
            process
          )
        )
      const failures = begun.flatMap((one) => failureOf(s, one) ?? [])
      s.assert(failures.length > 0, "all calls have fitted into their time")
      for (const { code, key, message, reason } of failures) {
        const isNamed = code === "contention" && key !== undefined && /\d+ attempts?, \d+ ms behind/.test(message)
        s.assert(isNamed && reason !== "undetermined", `a call has failed with ${reason}: ${message}`)
      }
      const sinceMs = s.world.nowMs
      t.do("a later update", (client) => client.transaction((txn) => increment(txn, "k")))
      s.assert(s.world.nowMs - sinceMs < 1_000, "a call that has failed has left a lock")
      s.assert(t.read("k")[0] === String(begun.length - failures.length + 1), "a failed call has written")
    }
  },
  "txn/lock-granted-to-a-caller-that-left": {
    what: "a lock that the store grants after its caller was interrupted is removed at once",
    plot: (s) => {
      const t = new Transacting(s)
      const release = holdLock(s, t)
      t.do("a caller that leaves", (client) =>
        Effect.timeoutOption(
          client.transaction((txn) => txn.lock(["k"])),
          200
        )
      )
      release()
      const sinceMs = s.world.nowMs
      t.do("a write", (client) => client.transaction(writeAll(["k"])))
      s.assert(s.world.nowMs - sinceMs < 1_000, "the write has waited for a lock without an owner")
    }
  },
  "txn/one-waiter-for-each-process": {
    what: "of the transactions of a process that wait for their first lock, only one has a request in the store",
    options: { network: { duplication: 0 } },
    plot: (s) => {
      const t = new Transacting(s)
      const release = holdLock(s, t)
      const process = t.process()
      const begun = Array.from({ length: 12 }, () =>
        t.begin("a lock", (client) => client.transaction((txn) => txn.lock(["k"])), process)
      )
      s.forMs(300)
      const waits = s.leader("k").store.running?.storage?.stats().lockWaits
      s.assert(waits === 1, `${waits} requests wait in the store`)
      release()
      for (const one of begun) t.end("a lock", one)
    }
  }
}
