/**
 * Scenarios with transactions that write many contended keys in each attempt. Such a transaction must commit after a
 * few attempts, and the other writers must keep making progress.
 */
import type { KvError, Transaction } from "@reefkv/client"
import { Effect } from "effect"
import type { TxnProcess } from "../../TxnProcess.ts"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { increment, numberOf, Transacting } from "./transacting.ts"

type Body = (txn: Transaction) => Effect.Effect<unknown, KvError>

/**
 * The maximum number of attempts: the first attempt, a retry with a lock in the client, a retry with store locks on the
 * conflicting keys, and a retry with locks on all keys.
 */
const runsMax = 4

/** Returns `count` keys, half of them in each of the two regions. */
const keysOf = (count: number): ReadonlyArray<string> =>
  Array.from({ length: count }, (_, i) => `${i < count / 2 ? "b" : "n"}${String(i).padStart(4, "0")}`)

class BusyKeys {
  readonly t: Transacting
  readonly keys: ReadonlyArray<string>
  longestWriteMs = 0
  private readonly s: Steps
  private readonly ends: Array<() => void> = []
  private isDone = false
  private added = 0

  constructor(s: Steps, count: number) {
    this.s = s
    this.t = new Transacting(s)
    this.t.splitOverStores("m")
    this.keys = keysOf(count)
  }

  /** Repeats a transaction that adds `adds` to the sum of all keys, until `finish`. */
  write(process: TxnProcess, pauseMs: number, bodyOf: (call: number) => Body, adds = 1): void {
    const { s, t } = this
    let calls = 0
    const begun = t.begin(
      "small writes",
      (client) => {
        const once = Effect.gen({ self: this }, function* () {
          const sinceMs = s.world.nowMs
          yield* client.transaction(bodyOf(calls++))
          this.added += adds
          this.longestWriteMs = Math.max(this.longestWriteMs, s.world.nowMs - sinceMs)
        })
        return Effect.repeat(Effect.delay(once, pauseMs), { until: () => this.isDone })
      },
      process
    )
    this.ends.push(() => t.end("small writes", begun))
  }

  /**
   * Starts a writer that increments one key after another. It never writes the last key, so a scenario can keep that
   * key locked without blocking this writer.
   */
  writeScattered(process: TxnProcess, first: number): void {
    this.write(
      process,
      40,
      (call) => (txn) => increment(txn, this.keys[(first + 193 * call) % (this.keys.length - 1)] as string)
    )
  }

  /** Begins a transaction that adds one to each key. Returns a function that waits for its commit. */
  beginLarge(process: TxnProcess, keys = this.keys, work = (_run: number) => Effect.sleep(250)): () => void {
    let runs = 0
    const body: Body = Effect.fnUntraced(function* (txn) {
      const values = yield* txn.batchGet(keys)
      for (const [i, key] of keys.entries()) txn.put(key, String(numberOf(values[i]) + 1))
      // The primary key of the commit differs from run to run.
      txn.put(`a${yield* txn.timestamp}`, "entry")
      yield* work(++runs)
    })
    const begun = this.t.begin("the large transaction", (client) => client.transaction(body), process)
    return () => {
      this.t.end("the large transaction", begun)
      this.added += keys.length
      this.s.assert(runs > 1 && runs <= runsMax, `the large transaction has run ${runs} times`)
    }
  }

  finish(): void {
    this.isDone = true
    for (const end of this.ends) end()
    const sum = this.t.read(...this.keys).reduce((total, value) => total + Number(value), 0)
    this.s.assert(sum === this.added, `the keys add up to ${sum} instead of ${this.added}`)
  }
}

const lockAndAdd = (txn: Transaction, key: string) =>
  Effect.map(txn.getForUpdate(key), (value) => txn.put(key, String(numberOf(value) + 1)))

export const largeRerunLocks: Scenarios = {
  "txn/many-busy-keys": {
    what: "a transaction that writes hundreds of busy keys locks them in batches, and small writers wait for one run",
    options: { network: { duplication: 0 } },
    plot: (s) => {
      const busy = new BusyKeys(s, 300)
      const process = busy.t.process()
      let [lockRequests, heartBeats] = [0, 0]
      s.hand(({ from, label }) => {
        if (from === process.host && label.endsWith("KvPessimisticLock")) lockRequests++
        if (from === process.host && label.endsWith("KvTxnHeartBeat")) heartBeats++
        return "pass"
      })
      busy.writeScattered(process, 0)
      busy.writeScattered(busy.t.process(), 100)
      busy.beginLarge(process, busy.keys, (run) => Effect.sleep(run === 1 ? 600 : 1_100))()
      busy.finish()
      s.assert(lockRequests < 40 && heartBeats < 10, `${lockRequests} requests for locks, ${heartBeats} heartbeats`)
      s.assert(busy.longestWriteMs < 2_000, `a small write has taken ${busy.longestWriteMs.toFixed(0)} ms`)
    }
  },
  "txn/many-keys-that-are-all-hot": {
    what: "a transaction commits although each of its keys has a writer that never pauses",
    plot: (s) => {
      const busy = new BusyKeys(s, 24)
      const other = busy.t.process()
      for (const key of busy.keys) busy.write(other, 0, () => (txn) => increment(txn, key))
      busy.beginLarge(busy.t.process(), busy.keys, () => Effect.sleep(10))()
      busy.finish()
    }
  },
  "txn/two-large-turns": {
    what: "two transactions that write overlapping busy keys in opposite orders both commit",
    plot: (s) => {
      const busy = new BusyKeys(s, 120)
      for (const first of [0, 50]) busy.writeScattered(busy.t.process(), first)
      const ends = [busy.keys.slice(0, 100), busy.keys.slice(20).reverse()].map((keys) =>
        busy.beginLarge(busy.t.process(), keys)
      )
      for (const end of ends) end()
      busy.finish()
    }
  },
  "txn/large-turn-and-descending-locks": {
    what: "a rerun with many keys gets its keys although functions keep locking two of them in descending order",
    plot: (s) => {
      const busy = new BusyKeys(s, 40)
      const [low, high] = [busy.keys[3] as string, busy.keys[30] as string]
      const transfer: Body = (txn) => Effect.all([lockAndAdd(txn, high), lockAndAdd(txn, low), Effect.sleep(50)])
      for (let i = 0; i < 2; i++) busy.write(busy.t.process(), 0, () => transfer, 2)
      busy.writeScattered(busy.t.process(), 0)
      busy.beginLarge(busy.t.process())()
      busy.finish()
    }
  },
  "txn/large-turn-behind-slow-holders": {
    what: "a rerun with many keys that has released its keys during a long wait takes them again before its function runs",
    plot: (s) => {
      const busy = new BusyKeys(s, 40)
      const [slow, last] = [busy.t.process(), busy.keys.at(-1) as string]
      busy.writeScattered(busy.t.process(), 0)
      const hold: Body = (txn) => Effect.andThen(lockAndAdd(txn, last), Effect.sleep(1_600))
      const work = (run: number) => {
        if (run === 2) busy.write(slow, 0, () => hold)
        return Effect.sleep(250)
      }
      busy.beginLarge(busy.t.process(), busy.keys, work)()
      busy.finish()
    }
  },
  "txn/holder-of-a-large-turn-dies": {
    what: "the locks of a killed process expire together, and the next large transaction does not wait for each of them",
    plot: (s) => {
      const busy = new BusyKeys(s, 200)
      const process = busy.t.process()
      busy.writeScattered(busy.t.process(), 0)
      let runs = 0
      busy.beginLarge(process, busy.keys, (run) => {
        runs = run
        return Effect.sleep(250)
      })
      s.until("the third run holds its lock", () => runs === 3)
      process.kill()
      const killedMs = s.world.nowMs
      busy.beginLarge(busy.t.process())()
      const tookMs = s.world.nowMs - killedMs
      busy.finish()
      s.assert(tookMs < 6_000, `the next large transaction has taken ${tookMs.toFixed(0)} ms`)
      s.assert(busy.longestWriteMs < 4_500, `a small write has taken ${busy.longestWriteMs.toFixed(0)} ms`)
    }
  }
}
