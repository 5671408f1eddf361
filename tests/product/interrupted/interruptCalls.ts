/**
 * Runs every public call while its transaction ends or its database closes, at points that a seed chooses. No call may leave an
 * unhandled rejection behind, fail with anything but an error of ReefKV, or stay open.
 */
import { expect, spyOn } from "bun:test"
import { loadIndexCheck } from "../../../packages/database/src/collections/schemaChanges/loadIndexCheck.ts"
import { loadChanges } from "../../../packages/database/src/database/loadChanges.ts"
import { loadCronLibrary } from "../../../packages/database/src/queues/schedules/cron.ts"
import { CollectionError, KvError } from "../../../packages/reefkv/src/index.ts"
import { type VirtualStore, virtualStore } from "../virtualStore.ts"
import {
  type Call,
  callsOf,
  database,
  definitions,
  fill,
  problemsOfMethods,
  rawTransaction,
  transaction
} from "./calls.ts"

/** Longer than all timeouts, in virtual time. */
const settleMsMax = 120_000
/** A step is a microtask. After so many of them, one is a turn of the event loop. */
const stepsPerTurn = 200
const stepsMax = 1_000

const randomOf = (seed: number) => {
  let state = Math.imul(seed, 0x9e3779b1)
  const below = (end: number): number => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0
    return Math.floor((state / 2 ** 32) * end)
  }
  return { below, oneOf: <A>(all: ReadonlyArray<A>): A => all[below(all.length)]! }
}

const nextTurn = () => new Promise((resolve) => setImmediate(resolve))

/** Takes `count` steps, or fewer if `isOver`, and returns their number. */
const takeSteps = async (count: number, isOver = () => false): Promise<number> => {
  let step = 0
  while (step < count && !isOver()) await (++step % stepsPerTurn === 0 ? nextTurn() : undefined)
  return step
}

const ownError = new Error("the function of the transaction has thrown")

class Observer {
  /** What is running, for the report of an unhandled rejection. */
  running = ""
  private readonly problems = new Set<string>()
  private readonly open = new Map<Promise<void>, string>()
  private readonly warnings = spyOn(process, "emitWarning").mockImplementation(() => {})
  private readonly world: VirtualStore
  private readonly onUnhandled = (error): void => {
    this.problems.add(`unhandled rejection after ${this.running}: ${error?.stack}`)
  }

  constructor(world: VirtualStore) {
    this.world = world
    process.on("unhandledRejection", this.onUnhandled)
  }

  /** Handles the call as a careful program does. The result never rejects. */
  start(name: string, call: () => unknown): Promise<void> {
    const settled = (async () => {
      try {
        await call()
      } catch (error) {
        if (!(error instanceof KvError || error instanceof CollectionError || error === ownError)) {
          this.problems.add(`${name} has failed with ${(error as Error)?.stack}`)
        }
      }
    })().finally(() => this.open.delete(settled))
    this.open.set(settled, name)
    return settled
  }

  async settle(): Promise<void> {
    const ended = new AbortController()
    const allSettled = async () => {
      // A transaction starts its call later.
      while (this.open.size > 0) await Promise.all(this.open.keys())
    }
    await Promise.race([allSettled(), this.world.clock.pause(settleMsMax, ended.signal)])
    ended.abort()
    for (const name of this.open.values()) this.problems.add(`${name} has not settled`)
    this.open.clear()
    // The runtime reports a rejection at the end of the turn.
    await nextTurn()
  }

  [Symbol.dispose](): void {
    process.off("unhandledRejection", this.onUnhandled)
    this.warnings.mockRestore()
    expect([...this.problems, ...problemsOfMethods()]).toEqual([])
  }
}

const endings = ["returns", "throws", "is aborted", "times out"] as const

/** Ends the transaction of each call `points` times. */
export const interruptTransactions = async (seed: number, points: number): Promise<void> => {
  const random = randomOf(seed)
  await using world = await virtualStore()
  using observer = new Observer(world)
  const db = world.process({ leaseMs: 60_000 })
  const kinds = Object.values(definitions).map((define) => ({ define, known: define() }))
  for (const { known } of kinds) await fill(db, known)
  const walk = (name: string, examples) => async (tx) => callsOf(name, tx, examples, { rows: kinds[0]!.known })
  const all = [
    ...(await db.transaction(walk("tx", transaction))).map((call) => ({ ...call, owner: db })),
    ...(await db.raw.transaction(walk("txn", rawTransaction))).map((call) => ({ ...call, owner: db.raw }))
  ]
  for (const { name, owner, run } of all) {
    const { define, known } = random.oneOf(kinds)
    const isolation = random.oneOf(["snapshot", "serializable"] as const)
    /** Returns the number of steps that the call has had. */
    const interrupt = async (ending: (typeof endings)[number], steps: number): Promise<number> => {
      const stop = new AbortController()
      const rows = random.below(8) === 0 ? define() : known
      observer.running = `${name} on ${known.name} (${isolation}), whose transaction ${ending} after ${steps} steps`
      let taken = 0
      const body = async (tx) => {
        let hasSettled = false
        void observer.start(observer.running, () => run(tx, { db, rows })).then(() => (hasSettled = true))
        taken = await takeSteps(steps, () => hasSettled)
        if (ending === "throws") throw ownError
        if (ending === "is aborted") stop.abort()
        if (ending !== "times out") return
        world.block(100)
        await new Promise(() => {})
      }
      const options = { isolation, signal: stop.signal, ...(ending === "times out" && { timeoutMs: 50 }) }
      void observer.start(observer.running, () => owner.transaction(body, options))
      await observer.settle()
      return taken
    }
    const length = await interrupt("throws", stepsMax)
    for (let point = 0; point < points; point++) {
      // A commit changes the rows, and takes longer than the other endings.
      const ending = random.below(10) === 0 ? "returns" : random.oneOf(endings.slice(1))
      await interrupt(ending, random.below(length + 1))
      if (ending === "returns") await fill(db, known)
    }
  }
}

/** Starts all calls of the database at random points, and closes it while they run. Signals are aborted in some runs. */
export const interruptDatabase = async (seed: number): Promise<void> => {
  // The virtual time does not wait for an import.
  await Promise.all([loadChanges(), loadCronLibrary(), loadIndexCheck()])
  const random = randomOf(seed)
  await using world = await virtualStore()
  using observer = new Observer(world)
  const { store } = world
  const isAbrupt = seed % 2 === 0
  const ofEmbedded = random.below(2) === 0 && { newest: store.txnClient.newest, isEmbedded: true }
  const db = world.process({ ...ofEmbedded, slowMs: random.oneOf([undefined, 0]) }, { close: store.close })
  const define = random.oneOf(Object.values(definitions))
  const stop = new AbortController()
  const given = { db, rows: define(), signal: stop.signal, pause: (ms: number) => world.clock.pause(ms) }
  await fill(db, given.rows)
  const span = random.oneOf([100, 1_000, 10_000])
  observer.running = `the close of the ${isAbrupt ? "store" : "database"} with seed ${seed}`
  const startLater = (name: string, steps: number, call: () => unknown) =>
    void observer.start(`${name} at ${observer.running}`, () => takeSteps(steps).then(call))
  const calls: ReadonlyArray<Call> = callsOf("db", db, database, given)
  const closeSteps = random.below(span)
  for (const { name, run } of calls) {
    const own = random.below(8) === 0 ? { ...given, rows: define() } : given
    startLater(name, Math.max(0, closeSteps + 10 - random.below(random.oneOf([100, span]))), () => run(db, own))
  }
  if (random.below(2) === 0) startLater("abort", random.below(span), () => stop.abort(ownError))
  // The store closes under running calls when `close` has waited for them in vain.
  startLater("close", closeSteps, () => (isAbrupt ? store.close().then(db.close) : db.close()))
  await observer.settle()
  for (const { name, run } of calls) void observer.start(`${name} after ${observer.running}`, () => run(db, given))
  await observer.settle()
}
