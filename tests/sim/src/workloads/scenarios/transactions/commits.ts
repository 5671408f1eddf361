/**
 * Transactions on two keys in regions of different stores, whose commit is disturbed: clients are killed, requests arrive late, a
 * store declines async commit.
 */

import type { SimStore } from "@reefkv/sim"
import { Effect, Result } from "effect"
import type { Scenarios } from "../calm.ts"
import { bytesOf, type Steps } from "../steps.ts"
import { Transacting, writeAll } from "./transacting.ts"

/** Pads a key so that the client commits a transaction with two such keys in two phases. */
const longKey = (key: string): string => key.padEnd(2_100, ".")

interface Death {
  /**
   * Lists the write requests that arrive. All other write requests are lost. "left" means the store of the primary key.
   */
  readonly arrives: string
  /** The client is killed when the nth frame of this kind is sent. */
  readonly last: readonly [label: string, nth: number]
  readonly isCommitted: boolean
}

/**
 * For each entry of `deaths`, one client writes two keys and is killed during its commit. Then several other clients
 * read the keys concurrently, and have to resolve the same locks.
 */
const killDuringCommit = (
  s: Steps,
  keyOf: (name: string) => string,
  deaths: ReadonlyArray<Death>,
  prepare: (right: SimStore) => void = () => {}
): void => {
  const t = new Transacting(s)
  const [left, right] = t.splitOverStores("m")
  prepare(right)
  const keys = deaths.map((_, i) => [keyOf(`a${i}`), keyOf(`z${i}`)])
  for (const [i, { arrives, isCommitted, last }] of deaths.entries()) {
    const process = t.process()
    const [label, nth] = last
    let sent = 0
    s.hand((frame) => {
      if (frame.from !== process.host && frame.to !== process.host) return "pass"
      if (frame.label.endsWith(label) && ++sent === nth) {
        s.world.after(s.rng.double(), undefined, () => process.kill())
      }
      const kind = /Kv(Prewrite|Commit)$/.exec(frame.label)?.[1]?.toLowerCase()
      if (kind === undefined) return "pass"
      const side = frame.to === left.host ? "left" : "right"
      return arrives.includes(`${kind}s`) || arrives.includes(`${side} ${kind}`) ? "pass" : "lose"
    })
    const write = t.begin("a write of two keys", (client) => client.transaction(writeAll(keys[i] ?? [])), process)
    s.until("the client is killed", () => process.host.phase === "down" && process.host.generation > 1)
    s.assert(write.result === undefined || isCommitted, `a client of which ${arrives} arrived reported success`)
  }
  s.hand(undefined)
  const others = [1, 2].map(() =>
    t.begin("read all", (client) => client.snapshot().batchGet(s.rng.shuffle(keys.flat())))
  )
  const found = t.read(...keys.flat())
  for (const one of others) t.end("read all", one)
  for (const [i, { arrives, isCommitted }] of deaths.entries()) {
    const values = found.slice(2 * i, 2 * i + 2).join()
    s.assert(values === (isCommitted ? "new,new" : ","), `a client of which ${arrives} arrived has written [${values}]`)
  }
}

/**
 * Holds back the requests of one kind to one of the two stores, until the transaction's locks have expired and another
 * client has resolved them.
 */
const arriveLate = (
  s: Steps,
  keyOf: (name: string) => string,
  side: "left" | "right",
  request: "KvPrewrite" | "KvCommit"
): void => {
  const t = new Transacting(s)
  const [left, right] = t.splitOverStores("m")
  const keys = [keyOf("a"), keyOf("z")]
  const late = side === "left" ? left.host : right.host
  const process = t.process()
  s.hand(({ from, label, to }) => {
    if (from !== process.host) return "pass"
    // Heartbeats would keep the locks from expiring.
    if (label.endsWith("KvTxnHeartBeat")) return "lose"
    return to === late && label.endsWith(request) ? "hold" : "pass"
  })
  const writer = t.begin("a write of two keys", (client) => client.transaction(writeAll(keys)), process)
  s.until("a request is held", () => s.cluster.network.holding > 0)
  // Lock the keys, which has to wait until the writer's locks have expired. A plain read would simply ignore the lock
  // of a transaction that commits later.
  t.do("a lock of both keys", (client) => client.transaction((txn) => txn.lock(keys)))
  s.assert(t.read(...keys).join() === ",", "a transaction has committed too early")
  s.hand(undefined)
  s.cluster.network.release()
  // The client runs the transaction again.
  t.end("a write of two keys", writer)
  const found = t.read(...keys).join()
  s.assert(found === "new,new", `[${found}] is left of a write of two keys`)
}

export const commits: Scenarios = {
  "txn/client-killed-in-async-commit": {
    what: "a small transaction has committed once all its keys are locked, also if its client is killed then",
    plot: (s) =>
      killDuringCommit(s, (key) => key, [
        { arrives: "left prewrite", last: ["KvPrewrite answer", 1], isCommitted: false },
        { arrives: "right prewrite", last: ["KvPrewrite answer", 1], isCommitted: false },
        { arrives: "prewrites", last: ["KvCommit", 2], isCommitted: true },
        { arrives: "prewrites, left commit", last: ["KvCommit", 2], isCommitted: true },
        { arrives: "prewrites, right commit", last: ["KvCommit", 2], isCommitted: true }
      ])
  },
  "txn/client-killed-in-two-phases": {
    what: "a transaction has committed once its primary key has, also if its client is killed then",
    plot: (s) =>
      killDuringCommit(s, longKey, [
        { arrives: "left prewrite", last: ["KvPrewrite answer", 1], isCommitted: false },
        { arrives: "right prewrite", last: ["KvPrewrite answer", 1], isCommitted: false },
        { arrives: "prewrites", last: ["KvCommit", 1], isCommitted: false },
        { arrives: "prewrites, left commit", last: ["KvCommit answer", 1], isCommitted: true },
        { arrives: "prewrites, left commit", last: ["KvCommit", 2], isCommitted: true }
      ])
  },
  "txn/late-prewrite-of-a-primary-key": {
    what: "a prewrite that arrives after other clients have rolled the transaction back locks nothing",
    plot: (s) => arriveLate(s, longKey, "left", "KvPrewrite")
  },
  "txn/late-prewrite-in-async-commit": {
    what: "the same for another key of a transaction that would commit with this lock",
    plot: (s) => arriveLate(s, (key) => key, "right", "KvPrewrite")
  },
  "txn/late-commit": {
    what: "a commit that arrives after other clients have rolled the transaction back fails",
    plot: (s) => arriveLate(s, longKey, "left", "KvCommit")
  },
  "txn/commit-without-an-answer": {
    what: "a client that says that a transaction has failed is right, although no store has answered its prewrite",
    plot: (s) => {
      const t = new Transacting(s)
      for (const keyOf of [longKey, (key: string) => `short ${key}`]) {
        const keys = [keyOf("a"), keyOf("b")]
        const process = t.process({ timeoutMs: 500, attemptTimeoutMs: 500 })
        s.hand(({ label, to }) => (to === process.host && label.endsWith("KvPrewrite answer") ? "lose" : "pass"))
        const writer = t.begin("a write of two keys", (client) => client.transaction(writeAll(keys)), process)
        s.until("the client gives up", () => writer.result !== undefined)
        s.hand(undefined)
        const { result } = writer
        const hasFailed = result !== undefined && Result.isFailure(result) && result.failure.reason !== "undetermined"
        const found = t.read(...keys).join()
        s.assert(!hasFailed || found === ",", `a transaction that has failed has written [${found}]`)
      }
    }
  },
  "txn/garbage-of-a-killed-client": {
    what: "garbage collection deletes the record of a commit only after all locks of the transaction are resolved",
    plot: (s) => {
      const t = new Transacting(s)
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
      s.hand(undefined)
      // The newer version makes the record of the primary key garbage.
      t.do("a newer write", (client) => client.transaction(writeAll(keys.slice(0, 1))))
      t.do("collect garbage", (client) => client.collectGarbage({ historyMs: 0 }))
      s.forMs(1_500)
      s.assert(t.read(...keys).join() === "new,new", "half of a committed transaction is lost")
    }
  },
  "txn/async-commit-declined": {
    what: "a transaction has not committed with its locks if a store has declined async commit",
    plot: (s) =>
      killDuringCommit(
        s,
        (key) => key,
        [
          { arrives: "prewrites", last: ["KvCommit", 1], isCommitted: false },
          { arrives: "prewrites, left commit", last: ["KvCommit answer", 1], isCommitted: true }
        ],
        (right) => {
          // Cut the store off from the scheduler and make it a new leader. A new leader that gets no timestamp cannot
          // calculate commit timestamps, so it declines async commit.
          s.cluster.network.cut(s.cluster.scheduler.host, right.host)
          s.transferLeader("z", s.followers("z").find((store) => store !== s.leader("!").store)!)
          s.transferLeader("z", right)
        }
      )
  },
  "txn/async-commit-after-a-read": {
    what: "a snapshot that has read one key of an async commit before it does not see the other one",
    plot: (s) => {
      const t = new Transacting(s)
      const [left] = t.splitOverStores("m")
      const process = t.process()
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvPrewrite") ? "hold" : "pass"))
      const writer = t.begin("a write of two keys", (client) => client.transaction(writeAll(["a", "z"])), process)
      s.until("the prewrites are held", () => s.cluster.network.holding === 2)
      const readLater = t.openSnapshot("a")
      s.hand(undefined)
      // Only the store of "a" knows of the read. Release its prewrite first, so that the other store answers last.
      s.cluster.network.release(({ to }) => to === left.host)
      s.forMs(20)
      s.cluster.network.release()
      t.end("a write of two keys", writer)
      const found = t.end("a snapshot", readLater("z", "a"))
      s.assert(found === ",", `the snapshot has read [${found}]`)
      s.assert(t.read("a", "z").join() === "new,new", "a committed transaction is lost")
    }
  },
  "txn/commit-after-an-ignored-lock": {
    what: "a snapshot that has ignored a lock does not see its transaction, although the commit was on its way",
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      const process = t.process()
      const keys = [longKey("a"), longKey("z")] as const
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvCommit") ? "hold" : "pass"))
      const writer = t.begin("a write of two keys", (client) => client.transaction(writeAll(keys)), process)
      s.until("the commit is held", () => s.cluster.network.holding === 1)
      const readLater = t.openSnapshot(keys[0])
      s.hand(undefined)
      s.cluster.network.release()
      t.end("a write of two keys", writer)
      const found = t.end("a snapshot", readLater(...keys))
      s.assert(found === ",", `the snapshot has read [${found}]`)
    }
  },
  "txn/new-leader-after-a-read": {
    what: "a commit at a new leader that reaches no scheduler is after the reads that the leader before it has served",
    plot: (s) => {
      const t = new Transacting(s)
      const [left] = t.splitOverStores("m")
      const process = t.process()
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvPrewrite") ? "hold" : "pass"))
      const writer = t.begin("a write", (client) => client.transaction(writeAll(["z"])), process)
      s.until("the prewrite is held", () => s.cluster.network.holding === 1)
      const readLater = t.openSnapshot("z")
      const next = s.followers("z").find((store) => store !== left) as SimStore
      s.cluster.network.cut(s.cluster.scheduler.host, next.host)
      s.transferLeader("z", next)
      s.hand(undefined)
      s.cluster.network.release()
      t.end("a write", writer)
      s.assert(t.end("a snapshot", readLater("z")) === "", "the snapshot sees a later write")
    }
  },
  "txn/commit-after-replica-reads": {
    what: "a calculated commit timestamp is after the reads that other replicas have served",
    plot: (s) => {
      const t = new Transacting(s)
      const process = t.process()
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvPrewrite") ? "hold" : "pass"))
      const writer = t.begin("a write", (client) => client.transaction(writeAll(["k"])), process)
      s.until("the prewrite is held", () => s.cluster.network.holding === 1)
      // Open several snapshots, because each reads from a random replica, which may be the leader.
      const snapshots = [1, 2, 3, 4].map(() => t.openSnapshot("k", { fromReplicas: true }))
      s.hand(undefined)
      s.cluster.network.release()
      t.end("a write", writer)
      for (const readLater of snapshots) s.assert(t.end("a snapshot", readLater("k")) === "", "it sees a later write")
    }
  },
  "txn/rollback-and-commit-at-one-timestamp": {
    what: "a transaction that was rolled back on a key cannot lock it after another one has committed there at the same timestamp",
    plot: (s) => {
      const t = new Transacting(s)
      const [, right] = t.splitOverStores("m")
      const [late, other] = [t.process(), t.process()]
      const isHeld = { prewrites: true, commits: true }
      s.hand(({ from, label, to }) => {
        const isLate = from === late.host && to === right.host && label.endsWith("KvPrewrite")
        const isOther =
          from === other.host &&
          ((isHeld.prewrites && label.endsWith("KvPrewrite")) || (isHeld.commits && label.endsWith("KvCommit")))
        return isLate || isOther ? "hold" : "pass"
      })
      t.begin("the other one", (client) => client.transaction(writeAll(["b", "z"])), other)
      s.until("its prewrites are held", () => s.cluster.network.holding === 2)
      let startTs = 0n
      const writer = t.begin(
        "the late one",
        (client) =>
          client.transaction((txn) =>
            Effect.map(txn.timestamp, (ts) => {
              if (startTs === 0n) startTs = ts
              txn.put("a", "late")
              txn.put("z", "late")
            })
          ),
        late
      )
      s.until("its prewrite is held", () => s.cluster.network.holding === 3)
      // Read just below the late transaction's start timestamp, so that the store calculates that timestamp as the
      // other transaction's commit timestamp. A snapshot cannot be used here: it would mark its timestamp as given by
      // the user, and the other transaction would fall back to two phases.
      t.do("a read before it", (client) => client.commitTsAt!(bytesOf("z"), startTs - 1n))
      isHeld.prewrites = false
      s.cluster.network.release(({ from }) => from === other.host)
      s.until("the commits are held", () => s.cluster.network.holding === 3)
      t.do("a lock of the late one's key", (client) => client.transaction((txn) => txn.lock(["a"])))
      isHeld.commits = false
      s.cluster.network.release(({ from }) => from === other.host)
      s.forMs(50)
      s.hand(undefined)
      s.cluster.network.release()
      t.end("the late one", writer)
      const found = t.read("a", "z").join()
      s.assert(found === "late,late", `[${found}] is left of a write of two keys`)
    }
  }
}
