/**
 * Scenarios in which a request that can commit a transaction gets no answer, and its retry is refused. The first
 * request may still have committed the transaction.
 */
import type { KvError } from "@reefkv/client"
import type { SimStore } from "@reefkv/sim"
import { Effect, Result } from "effect"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { type RunningCall, Transacting, writeAll } from "./transacting.ts"

/** Pads a key so that the client commits a transaction with two such keys in two phases. */
const longKey = (key: string): string => key.padEnd(2_100, ".")
const once = { attempts: 1 }

const endOf = (s: Steps, writer: RunningCall<void>): KvError["reason"] | "committed" => {
  s.until("the write ends", () => writer.result !== undefined, 20_000)
  const result = writer.result as Result.Result<void, KvError>
  return Result.isSuccess(result) ? "committed" : result.failure.reason
}

const loseAnswerUntilCollected = (s: Steps, keys: ReadonlyArray<string>, request: "KvPrewrite" | "KvCommit"): void => {
  const t = new Transacting(s)
  const process = t.process()
  let isLost = false
  s.hand(({ from, label, to }) => {
    if (from === process.host) return isLost ? "hold" : "pass"
    if (to !== process.host || !label.endsWith(`${request} answer`)) return "pass"
    isLost = true
    return "lose"
  })
  const writer = t.begin("a write", (client) => client.transaction(writeAll(keys), once), process)
  s.until("the answer is lost", () => isLost)
  s.assert(
    t.read(...keys).every((value) => value === "new"),
    "the write has not committed"
  )
  t.do("a newer write", (client) => client.transaction(writeAll(keys)))
  t.do("collect garbage", (client) => client.collectGarbage({ historyMs: 0 }))
  s.forMs(1_500)
  s.hand(undefined)
  s.cluster.network.release()
  const end = endOf(s, writer)
  s.assert(end === "undetermined", `a commit whose record is deleted has ended with "${end}"`)
}

export const lostAnswers: Scenarios = {
  "txn/late-prewrite-after-a-refusal": {
    what: "a prewrite that arrives after its repetition has met a conflict commits nothing",
    plot: (s) => {
      const t = new Transacting(s)
      const process = t.process({ attemptTimeoutMs: 400 })
      s.hand(({ from, label }) => (from === process.host && label.endsWith("KvPrewrite") ? "hold" : "pass"))
      const writer = t.begin("a write", (client) => client.transaction(writeAll(["k"]), once), process)
      s.until("the prewrite is held", () => s.cluster.network.holding === 1)
      s.hand(undefined)
      const other = t.begin("a newer lock", (client) =>
        client.transaction((txn) => Effect.andThen(txn.lock(["k"]), Effect.sleep(1_000)))
      )
      const end = endOf(s, writer)
      s.assert(end === "conflict", `the write has ended with "${end}"`)
      t.end("a newer lock", other)
      s.forMs(100)
      s.cluster.network.release()
      s.forMs(100)
      s.assert(t.read("k").join() === "", "a transaction that has failed has written")
    }
  },
  "txn/repeated-prewrite-at-a-new-leader": {
    what: "a leader without a timestamp tells of a commit in one phase, so a client without the scheduler does not call it failed",
    plot: (s) => {
      const t = new Transacting(s)
      const [, right] = t.splitOverStores("m")
      const process = t.process({ timeoutMs: 5_000 })
      let isLost = false
      s.hand(({ label, to }) => {
        if (to !== process.host || !label.endsWith("KvPrewrite answer")) return "pass"
        isLost = true
        return "lose"
      })
      const writer = t.begin("a write", (client) => client.transaction(writeAll(["z"]), once), process)
      s.until("the answer is lost", () => isLost)
      const next = s.followers("z").find((store) => store !== s.leader("!").store && store !== right) as SimStore
      s.cluster.network.cut(s.cluster.scheduler.host, next.host)
      s.transferLeader("z", next)
      s.hand(({ from, label }) => (from === process.host && label.endsWith("Tso") ? "lose" : "pass"))
      const end = endOf(s, writer)
      s.assert(end === "committed", `a committed transaction has ended with "${end}"`)
    }
  },
  "txn/second-round-without-a-leader": {
    what: "a client does not call a transaction failed whose second round of prewrites can have added the last lock",
    plot: (s) => {
      const t = new Transacting(s)
      const [left, right] = t.splitOverStores("m")
      let isLocking = true
      const untilFree = Effect.repeat(Effect.sleep(1), { while: () => isLocking })
      const older = t.begin("an older lock", (client) =>
        client.transaction((txn) => Effect.andThen(txn.lock(["z"]), untilFree))
      )
      s.forMs(100)
      const process = t.process({ timeoutMs: 2_000 })
      let isRefused = false
      s.hand(({ from, label, to }) => {
        if (from === right.host && to === process.host && label.endsWith("KvPrewrite answer")) isRefused = true
        return "pass"
      })
      const writer = t.begin("a write", (client) => client.transaction(writeAll(["a", "z"]), once), process)
      s.until("the first round has met the lock", () => isRefused)
      s.kill(left)
      isLocking = false
      t.end("an older lock", older)
      // Wait long enough for the transaction to get its second lock, but not long enough for an election.
      s.forMs(40)
      s.isolate(right)
      const end = endOf(s, writer)
      s.heal()
      s.start(left)
      s.assert(end === "undetermined", `the write has ended with "${end}"`)
      const [a, z] = t.read("a", "z")
      s.assert(a === z, `the transaction has left "${a}" and "${z}"`)
    }
  },
  "txn/repeated-prewrite-of-a-collected-commit": {
    what: "a client does not call a transaction failed if the record of its commit may be deleted",
    plot: (s) => loseAnswerUntilCollected(s, ["k"], "KvPrewrite")
  },
  "txn/repeated-commit-of-a-collected-commit": {
    what: "the same in two phases",
    plot: (s) => loseAnswerUntilCollected(s, [longKey("a"), longKey("b")], "KvCommit")
  }
}
