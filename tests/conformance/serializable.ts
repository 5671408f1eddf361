/**
 * `bun serializable.ts ADDRESS GO_PROGRAM`: runs serializable transactions of our client beside ordinary transactions of client-go,
 * while regions split and leaders move. The output has the form that counts.ts reads.
 */
import { setTimeout as sleep } from "node:timers/promises"
import { connect, type Isolation, KvError, type KvTransaction, toText } from "@reefkv/client"
import { Rng } from "../../packages/sim/src/index.ts"
import { findAnomaly, type Step, type TransactionRecord } from "../sim/src/checkers/isolation.ts"
import { goCommits, startGoWriter } from "./GoWriter.ts"

/** Each round begins with keys that do not exist. */
const rounds = 12
const keysPerRound = 4
const transactionsPerWorker = 4
const ourWorkers = 4
const goWorkers = 2
/** Three runs suffice, unless a split or a new leader ends a reservation. */
const reservingRunsMax = 6
const slowRunMs = 1_000
/** How long a reservation must hold Go up. */
const blockedMs = 300

const [address = "", goProgram = ""] = process.argv.slice(2)
const kv = await connect(address, { timeoutMs: 60_000 })
const go = startGoWriter(goProgram, address)
const prefix = `serializable/${process.pid}/`
const listOf = (value: Uint8Array | undefined): ReadonlyArray<string> =>
  value === undefined ? [] : toText(value).split(" ")

const total = { checks: 0, failed: 0 }
const check = (holds: boolean, otherwise: string): void => {
  total.checks++
  if (holds) return
  total.failed++
  console.log(`FAIL ${otherwise}`)
}
const group = async (name: string, run: () => Promise<void>): Promise<void> => {
  const before = { ...total }
  const startedMs = performance.now()
  await run()
  const seconds = ((performance.now() - startedMs) / 1_000).toFixed(1)
  console.log(
    `${name.padEnd(60)} ${total.checks - before.checks} checks ${total.failed - before.failed} failed ${seconds}s`
  )
}

type Read = (tx: KvTransaction, keys: ReadonlyArray<string>) => Promise<ReadonlyArray<Uint8Array | undefined>>
const scan =
  (reverse: boolean): Read =>
  async (tx, keys) => {
    const entries = await tx.scan({ start: keys[0] ?? "", end: `${keys.at(-1)}\0`, reverse }).toArray()
    return keys.map((key) => entries.find(([found]) => toText(found) === key)?.[1])
  }
/** Each of them reads adjacent keys. */
const reads: Readonly<Record<string, Read>> = {
  get: (tx, keys) => Promise.all(keys.map((key) => tx.get(key))),
  getMany: (tx, keys) => tx.getMany(keys),
  scan: scan(false),
  "reverse scan": scan(true)
}

/** Go creates a key that our transaction has found absent. Only a serializable transaction runs again. */
const commitBetween = async (isolation: Isolation, expectedRuns: number): Promise<void> => {
  for (const how of goCommits) {
    for (const [name, read] of Object.entries(reads)) {
      const key = `${prefix}${isolation}/${how}/${name}`
      let runs = 0
      const body = async (tx: KvTransaction) => {
        await read(tx, [key])
        if (++runs === 1) check((await go.order(how, [key], ["go"])).outcome === "committed", `Go cannot write ${key}`)
        tx.put(`${key}/ours`, "ours")
      }
      await kv.transaction(body, { isolation })
      check(runs === expectedRuns, `${key}: the transaction ran ${runs} times instead of ${expectedRuns}`)
    }
  }
}

/**
 * Go inserts into a range during each run of a transaction that has read it. The third run has reserved the range, so
 * Go's prewrite meets a lock on a key that it does not write. Go must wait, and commit afterwards.
 */
const blockGo = async (how: (typeof goCommits)[number], ending: "commit" | "throw"): Promise<void> => {
  const range = `${prefix}reserved/${how}/${ending}/`
  const insert = (run: number) => go.order(how, [`${range}${run}`], ["go"])
  const thrown = new Error("the function gives up")
  let [runs, inserts] = [0, 0]
  let blocked: ReturnType<typeof insert> | undefined
  const body = async (tx: KvTransaction) => {
    const { length } = await tx.scan({ prefix: range }).toArray()
    if (++runs <= 2) {
      // A slow run earns the next one more time, so that a busy machine does not end the reservation early.
      await Promise.all([insert(++inserts), sleep(runs === 2 ? slowRunMs : 0)])
    } else if (blocked === undefined && runs <= reservingRunsMax) {
      const inserting = insert(++inserts)
      if ((await Promise.race([inserting, sleep(blockedMs)])) === undefined) blocked = inserting
    }
    if (blocked !== undefined && ending === "throw") throw thrown
    tx.put(`${prefix}reports/${how}`, String(length))
  }
  const error = await kv.transaction(body).catch((error: unknown) => error)
  check(blocked !== undefined, `${range}: Go has never waited`)
  check(error === (ending === "throw" ? thrown : undefined), `${range}: the transaction has ended with ${error}`)
  check(runs <= reservingRunsMax, `${range}: the transaction ran ${runs} times`)
  check((await blocked)?.outcome === "committed", `${range}: Go has not committed after its wait`)
  const stored = await kv.snapshot().scan({ prefix: range }).toArray()
  check(stored.length === inserts, `${range}: ${stored.length} of Go's ${inserts} inserts are stored`)
}

/** Returns what both clients have read and written. */
const appendTogether = async (isolation: Isolation): Promise<ReadonlyArray<TransactionRecord>> => {
  const rng = new Rng(`beside Go, ${isolation}`)
  const history: Array<TransactionRecord> = []
  let [clock, values] = [0, 0]
  const record = async (who: string, run: (steps: Array<Step>) => Promise<TransactionRecord["outcome"]>) => {
    const called = clock++
    const steps: Array<Step> = []
    const outcome = await run(steps)
    history.push({ name: `${who} #${called}`, called, returned: clock++, outcome, steps })
  }
  const ours = (readKeys: ReadonlyArray<string>, key?: string, afterReads?: () => Promise<void>) =>
    record(afterReads === undefined ? "ours" : "pair", (steps) => {
      const body = async (tx: KvTransaction) => {
        const found = await rng.pick(Object.values(reads))(tx, readKeys)
        for (const [i, one] of readKeys.entries()) steps.push({ type: "read", key: one, values: listOf(found[i]) })
        if (key === undefined) return
        const [list, value] = [listOf(await tx.get(key)), String(++values)]
        steps.push({ type: "read", key, values: list }, { type: "append", key, value })
        await afterReads?.()
        tx.put(key, [...list, value].join(" "))
      }
      return kv.transaction(body, { isolation, attempts: 1 }).then(() => "committed", outcomeOf)
    })
  const theirs = (keys: ReadonlyArray<string>) =>
    record("Go", async (steps) => {
      const appended = keys.map(() => String(++values))
      const { lists, outcome } = await go.order(rng.pick(goCommits), keys, appended)
      for (const [i, list] of lists.entries()) {
        const [key = "", value = ""] = [keys[i], appended[i]]
        steps.push({ type: "read", key, values: list }, { type: "append", key, value })
      }
      return outcome
    })
  /** Both read before either commits. Whether the random transactions overlap like this depends on the machine's load. */
  const overlappingPair = (keys: ReadonlyArray<string>) => {
    const haveRead = Promise.withResolvers<void>()
    let waiting = 0
    const afterReads = (): Promise<void> => {
      if (++waiting === 2) haveRead.resolve()
      return haveRead.promise
    }
    return Promise.all([keys[0], keys.at(-1)].map((key) => ours(keys, key, afterReads)))
  }
  const work = (workers: number, transact: () => Promise<void>) =>
    Array.from({ length: workers }, async () => {
      for (let i = 0; i < transactionsPerWorker; i++) await transact()
    })
  for (let round = 0; round < rounds; round++) {
    const keys = Array.from({ length: keysPerRound }, (_, i) => `${prefix}lists/${isolation}/${round}/${i}`)
    const someKeys = () => keys.slice(rng.below(keysPerRound)).slice(0, rng.between(1, 2))
    await Promise.all([
      ...work(ourWorkers, () => ours(someKeys(), rng.chance(0.8) ? rng.pick(keys) : undefined)),
      ...work(goWorkers, () => theirs(someKeys())),
      go.order("split", [rng.pick(keys)])
    ])
    await overlappingPair(keys)
    await ours(keys)
  }
  return history
}

const outcomeOf = (error: unknown): TransactionRecord["outcome"] => {
  if (error instanceof KvError && error.reason === "conflict") return "failed"
  if (error instanceof KvError && error.reason === "undetermined") return "unknown"
  throw error
}

await group("serializable: a commit of Go makes it run again", () => commitBetween("serializable", 2))
await group("snapshot: a commit of Go does not", () => commitBetween("snapshot", 1))
await group("serializable: Go waits for a reserved range, and commits", async () => {
  await Promise.all(goCommits.flatMap((how) => [blockGo(how, "commit"), blockGo(how, "throw")]))
})
await group("serializable: the history has no circle", async () => {
  const history = await appendTogether("serializable")
  for (const who of ["ours", "Go"]) {
    const writers = history.filter(
      ({ name, steps }) => name.startsWith(who) && steps.some(({ type }) => type === "append")
    )
    const commits = writers.filter(({ outcome }) => outcome === "committed").length
    console.log(`${who}: ${commits} of ${writers.length} writers have committed`)
    check(commits >= rounds, `${who}: too few commits to prove anything`)
  }
  const anomaly = findAnomaly(history, "serializable")
  check(anomaly === undefined, `${anomaly?.name}: ${anomaly?.story}`)
})
await group("snapshot: the same work has write skew, and nothing else", async () => {
  const history = await appendTogether("snapshot")
  check(findAnomaly(history, "serializable") !== undefined, "even the overlapping pairs showed no write skew")
  const anomaly = findAnomaly(history, "snapshot")
  check(anomaly === undefined, `${anomaly?.name}: ${anomaly?.story}`)
})
await go[Symbol.asyncDispose]()
await kv.close()
console.log(`${total.checks - total.failed} passed, ${total.failed} failed`)
process.exit(total.failed === 0 ? 0 : 1)
