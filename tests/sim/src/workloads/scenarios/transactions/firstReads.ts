/** The first read of a snapshot, which gets its timestamp from the store. */
import { type KvError, reading, type Transaction, type TxnClientService } from "@reefkv/client"
import type { Hand } from "@reefkv/sim"
import { Effect, Stream } from "effect"
import type { TxnProcess } from "../../TxnProcess.ts"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { Transacting, textOfValue, writeAll } from "./transacting.ts"
import { deposeScheduler, leadBesideScheduler, nodes, nodesInGroup } from "./withNodes.ts"

type Snapshot = ReturnType<TxnClientService["snapshot"]>
type Read = (from: Snapshot, key: string) => Effect.Effect<string, KvError>

const get: Read = (from, key) => Effect.map(from.get(key), textOfValue)
const reads: ReadonlyArray<Read> = [
  get,
  (from, key) => Effect.map(from.batchGet([key]), ([value]) => textOfValue(value)),
  (from, prefix) => Effect.map(Stream.runCollect(from.scan({ prefix, limit: 1 })), ([one]) => textOfValue(one?.[1]))
]

/**
 * Returns a process whose client has already located both regions. A client sends a first read (KvRead) only to a
 * region that it has located before.
 */
const connected = (t: Transacting, process = t.process()): TxnProcess => {
  t.do("locate the regions", (client) => client.snapshot().batchGet(["a", "z"]), process)
  return process
}

/** Applies `hand` to the client's next frame with this label. Returns the function that waits for that frame. */
const intercept = (s: Steps, { host }: TxnProcess, name: "KvRead" | "KvRead answer", hand: Hand): (() => void) => {
  let isSent = false
  s.hand(({ from, label, to }) => {
    if (isSent || (from !== host && to !== host) || !label.endsWith(name)) return "pass"
    isSent = true
    return hand
  })
  return () => s.until(`the ${name} is sent`, () => isSent)
}

export const firstReads: Scenarios = {
  "txn/concurrent-first-reads": {
    what: "reads that begin during a first read have its timestamp, also if its request or its answer is late or lost",
    options: nodes,
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      const [process, writer] = [connected(t, t.process({ attemptTimeoutMs: 150 })), t.process()]
      const faults = [
        ["KvRead", "hold"],
        ["KvRead answer", "hold"],
        ["KvRead answer", "lose"]
      ] as const
      for (const [i, read] of reads.entries()) {
        for (const [j, [name, hand]] of faults.entries()) {
          const [a, z] = [`a${i}${j}`, `z${i}${j}`]
          const untilSent = intercept(s, process, name, hand)
          const at = t.do("a snapshot", (client) => Effect.succeed(client.snapshot()), process)
          const begin = (how: Read, key: string) => t.begin("a read", () => how(at, key), process)
          const begun = [begin(read, a)]
          untilSent()
          if (name === "KvRead") begun.push(begin(read, z))
          t.do("a write", (client) => client.transaction(writeAll([a, z])), writer)
          begun.push(...reads.map((how) => begin(how, z)))
          // Use a short or a long wait. After the long wait, the waiting reads ask the scheduler for a timestamp
          // instead.
          s.forMs(s.rng.pick([5, 40]))
          s.cluster.network.release()
          const found = [...begun.map((one) => t.end("a read", one)), t.end("a read", begin(get, a))]
          s.assert(new Set(found).size === 1, `one snapshot has read [${found}]`)
        }
      }
    }
  },
  "txn/first-read-across-regions": {
    what: "a first read of a range or of several keys is complete, also if the client has missed a split",
    options: nodes,
    plot: (s) => {
      const t = new Transacting(s)
      const keys = ["a", "b", "y", "z"]
      t.do("a write", (client) => client.transaction(writeAll(keys)))
      const scan = (reverse: boolean) => (at: Snapshot) =>
        Effect.map(Stream.runCollect(at.scan({ limit: 3, reverse })), (all) => all.map(([key]) => key))
      const cases = [
        { read: scan(false), expected: "a,b,y" },
        { read: scan(true), expected: "z,y,b" },
        { read: (at: Snapshot) => at.batchGet(keys), expected: "new,new,new,new" }
      ].map((one) => ({ ...one, process: connected(t) }))
      t.splitOverStores("m")
      // Run each case twice. In the second round, each client has learned of the split.
      for (const { expected, process, read } of [...cases, ...cases]) {
        const untilSent = intercept(s, process, "KvRead", "pass")
        const found = t
          .do<ReadonlyArray<Uint8Array | undefined>>("a read", (client) => read(client.snapshot()), process)
          .map(textOfValue)
          .join()
        untilSent()
        s.assert(found === expected, `a first read has returned [${found}] instead of [${expected}]`)
      }
    }
  },
  "txn/first-read-of-a-row": {
    what: "a commit checks the row that a first read has returned together with its index entry",
    options: nodes,
    plot: (s) => {
      const t = new Transacting(s)
      t.do("an entry and its row", (client) => client.transaction(writeAll(["entry", "row/new"])))
      const process = connected(t)
      const encoder = new TextEncoder()
      const request = { keys: [encoder.encode("entry")], rowPrefix: encoder.encode("row/") }
      const rows: Array<string> = []
      let isDeleted = false
      const body = Effect.fnUntraced(function* (txn: Transaction) {
        rows.push(
          yield* reading(
            txn.reader,
            () => request,
            ({ values }) => textOfValue(values[1])
          )
        )
        while (!isDeleted) yield* Effect.sleep(1)
        txn.put("other", "new")
      })
      const untilSent = intercept(s, process, "KvRead", "pass")
      const commit = t.begin("a commit", (client) => client.transaction(body, { isolation: "serializable" }), process)
      untilSent()
      s.until("the row is read", () => rows.length > 0)
      t.do("a delete", (client) => client.transaction((txn) => Effect.sync(() => txn.delete("row/new"))))
      isDeleted = true
      t.end("a commit", commit)
      s.assert(rows.join() === "new,", `the runs of the transaction have read [${rows}]`)
    }
  },
  "txn/first-read-without-an-answer": {
    what: "an open first read neither blocks the reads of other regions nor gives a commit an old timestamp",
    options: nodes,
    plot: (s) => {
      const t = new Transacting(s)
      t.splitOverStores("m")
      const process = connected(t)
      const untilHeld = intercept(s, process, "KvRead answer", "hold")
      const reader = t.begin(
        "a commit",
        (client) => {
          const earlier = client.snapshot()
          const body = Effect.fnUntraced(function* (txn: Transaction) {
            yield* Effect.forkDetach(Effect.ignore(txn.get("a")))
            while (s.cluster.network.holding === 0) yield* Effect.sleep(1)
            yield* earlier.timestamp
            s.world.after(1, undefined, () => s.cluster.network.release())
            yield* writeAll(["b", "y"])(txn)
          })
          return Effect.andThen(client.transaction(body), get(earlier, "b"))
        },
        process
      )
      untilHeld()
      s.assert(t.end("a commit", reader) === "", "a snapshot sees a commit that began after it")

      const untilLost = intercept(s, process, "KvRead", "lose")
      const at = t.do("a snapshot", (client) => Effect.succeed(client.snapshot()), process)
      t.begin("a first read", () => get(at, "a"), process)
      untilLost()
      const other = t.begin("another read", () => get(at, "z"), process)
      s.until("the read of a healthy region ends", () => other.result !== undefined, 1_000)
      t.end("another read", other)
    }
  },
  "txn/first-read-at-a-deposed-leader": {
    what: "a first read sees a commit whose timestamp is from the scheduler's new leader",
    options: nodesInGroup,
    plot: (s) => {
      const t = new Transacting(s)
      leadBesideScheduler(s, "a")
      const process = connected(t)
      const resume = deposeScheduler(s)
      t.do("a write", (client) => client.transaction(writeAll(["a"])))
      resume()
      const untilSent = intercept(s, process, "KvRead", "pass")
      const found = t.do("a read", (client) => s.rng.pick(reads)(client.snapshot(), "a"), process)
      untilSent()
      s.assert(found === "new", "a snapshot misses a commit that has ended before it began")
    }
  }
}
