/**
 * Three processes add to counters, both directly and in transactions. Addition number n adds 16 to the power of n, so
 * the hexadecimal digits of a total show which additions it contains, and how often.
 *
 * The counters `left` and `right` are always changed in one transaction. The counter `window` has a TTL, so it restarts
 * at 0 several times in a run.
 */
import type { Database, DatabaseTransaction } from "reefkv"
import type { Application, ApplicationRun } from "./Application.ts"
import { between, chance, type Happened, nowOf, oneOf, outcomeOf, rollBack, sleep } from "./calls.ts"

const stepsPerProcess = 24

/** A call that has changed or read a counter. Both times are by the database's clock. */
interface Call {
  readonly startMs: number
  endMs: number
  /** The amount of an addition, or 0n for a read. */
  readonly amount: bigint
  happened: Happened
  total?: bigint
}

const contains = (total: bigint, part: bigint): boolean => (total & part) === part

class CounterHistory {
  private readonly name: string
  private readonly ttlMs: number
  private readonly calls: Array<Call> = []

  constructor(name: string, ttlMs = Number.POSITIVE_INFINITY) {
    this.name = name
    this.ttlMs = ttlMs
  }

  /** Records a call that returns the total. */
  async record(db: Database, kind: "add" | "read", perform: (amount: bigint) => Promise<bigint>): Promise<void> {
    const startMs = await nowOf(db)
    const amount = kind === "add" ? 16n ** BigInt(this.calls.length) : 0n
    const call: Call = { startMs, endMs: Number.POSITIVE_INFINITY, amount, happened: "maybe" }
    this.calls.push(call)
    const outcome = await outcomeOf(() => perform(amount))
    call.happened = outcome.happened
    if (outcome.happened !== "yes") return
    call.total = outcome.value
    call.endMs = await nowOf(db)
  }

  check(run: ApplicationRun): void {
    const { calls, name, ttlMs } = this
    const additions = calls.filter(({ amount, happened }) => amount !== 0n && happened !== "no")
    const possible = additions.reduce((sum, { amount }) => sum + amount, 0n)
    const answered = calls.flatMap(({ total, ...call }) => {
      if (total === undefined) return []
      const parts = additions.filter(({ amount }) => contains(total, amount))
      // The earliest of the additions in `parts` created the counter, at some moment during its call.
      const createdFromMs = Math.min(...parts.map(({ startMs }) => startMs))
      const createdUntilMs = Math.min(...parts.map(({ endMs }) => endMs))
      return [{ ...call, total, createdFromMs, createdUntilMs, shown: `the total 0x${total.toString(16)} of ${name}` }]
    })
    for (const one of answered) {
      const { amount, shown, total } = one
      run.assert(contains(possible, total), `${shown} has an addition twice, or one that has failed`)
      run.assert(contains(total, amount), `${shown} lacks the addition that returned it`)
      run.assert(one.startMs < one.createdUntilMs + ttlMs, `${shown} was returned after the counter had expired`)
      for (const other of answered) {
        const isInOrder = contains(total, other.total) || contains(other.total, total)
        const isOtherLife = Number.isFinite(ttlMs) && (total & other.total) === 0n
        run.assert(isInOrder || isOtherLife, `${shown} and ${other.shown} each lack an addition of the other`)
        if (one.endMs < other.startMs && other.endMs < one.createdFromMs + ttlMs) {
          run.assert(contains(other.total, total), `${other.shown} has lost a part of ${shown}, which was earlier`)
        }
      }
    }
    run.count("totalsChecked", answered.length)
    run.count("additions", additions.length)
    if (Number.isFinite(ttlMs)) {
      run.count("createdWithTtl", answered.filter(({ amount, total }) => amount > 0n && total === amount).length)
    }
  }
}

export const counters: Application = {
  name: "counters",
  what: "additions to counters, also in transactions and with a TTL: none is lost or applied twice",
  plan: (run: ApplicationRun) => {
    const ttlMs = run.rng.pick([500, 2_000])
    const ttl = { ttl: `${ttlMs}ms` } as const
    const plain = new CounterHistory("plain")
    const pair = new CounterHistory("left")
    const window = new CounterHistory("window", ttlMs)

    const inTransaction = (db: Database, body: (tx: DatabaseTransaction) => Promise<bigint>): Promise<bigint> =>
      db.transaction(async (tx) => {
        const total = await body(tx)
        await sleep(between(0, 30))
        if (chance(0.15)) throw rollBack
        return total
      })
    const addToPair = async (tx: DatabaseTransaction, amount: bigint): Promise<bigint> => {
      // Vary the order of the two counters, so that transactions sometimes deadlock.
      const [first, second] = chance(0.8) ? ["left", "right"] : ["right", "left"]
      const total = await tx.add([first], amount)
      await tx.add([second], amount)
      return total
    }
    const readPair = async (db: Database): Promise<bigint> => {
      const snapshot = db.snapshot()
      const [left, right] = await Promise.all([snapshot.total(["left"]), snapshot.total(["right"])])
      run.assert(left === right, `a snapshot has ${left} in left and ${right} in right`)
      return left
    }
    const reads = (db: Database) =>
      [
        () => plain.record(db, "read", () => db.total(["plain"])),
        () => pair.record(db, "read", () => readPair(db)),
        () => window.record(db, "read", () => db.total(["window"]))
      ] as const
    const steps = (db: Database) =>
      [
        ...reads(db),
        () => plain.record(db, "add", (amount) => db.add(["plain"], amount)),
        () => plain.record(db, "add", (amount) => inTransaction(db, (tx) => tx.add(["plain"], amount))),
        () => pair.record(db, "add", (amount) => inTransaction(db, (tx) => addToPair(tx, amount))),
        () => window.record(db, "add", (amount) => db.add(["window"], amount, ttl)),
        () => window.record(db, "add", (amount) => inTransaction(db, (tx) => tx.add(["window"], amount, ttl)))
      ] as const

    const adder = () => {
      let done = 0
      return async (db: Database): Promise<void> => {
        while (done++ < stepsPerProcess) {
          const step = oneOf(steps(db))
          // Sometimes run a step three times concurrently, because a process batches concurrent additions into one
          // write.
          await Promise.all(Array.from({ length: oneOf([1, 1, 3]) }, step))
          await sleep(between(0, 300))
        }
      }
    }
    return {
      processes: { ada: adder(), bob: adder(), eve: adder() },
      check: async (db) => {
        for (const read of reads(db)) await read()
        for (const history of [plain, pair, window]) history.check(run)
      }
    }
  }
}
