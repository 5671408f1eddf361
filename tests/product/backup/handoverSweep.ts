/**
 * A handover between three databases, in which one request to the archive has an accident. The sweep tries each request
 * in turn.
 *
 * The holder A is cut off for about as long as B needs to take over. Then both write a burst, which is merged. They
 * close, and C, which has only followed so far, writes last.
 *
 * With and without `durable`, a database must not acknowledge a write while another one would admit a write.
 */
import { expect } from "bun:test"
import { Effect, Fiber } from "effect"
import { inWorld } from "../writerWorld.ts"
import { away, lastNumberIn, restoredKeys, startLinked } from "./standbyWorld.ts"

/**
 * - `slow`: the sender waits, and the request lands after 20 s.
 * - `late`: the request fails, and lands after 20 s.
 * - `twice`: the request succeeds, and a copy lands after 20 s.
 * - `outage`: the request fails, and so do the sender's next requests for 5 s.
 *
 * An upload lands sooner if its name is deleted, because it does the most harm then.
 */
export const accidents = ["slow", "late", "twice", "outage"] as const
type Accident = (typeof accidents)[number]

const delayMs = 20_000
/** The holders merge at once, like those of release 0.12, because no safety may depend on the wait before a merge. */
const tuning = { objectsPerMerge: 3, stepBytes: 1, unmergedMs: 0 }
const ordersIn = (keys) => Object.keys(keys).filter((key) => key.startsWith("order/"))
const isWhole = (keys) => ordersIn(keys).length === Number(keys.counter ?? 0)

export interface Case {
  readonly isDurable: boolean
  /** Without an accident, the run only lists its requests. */
  readonly accident?: Accident
  readonly at?: number
}

/** Throws if a promise is broken. Returns the requests of the run. */
export const runHandover = async ({ accident, at, isDurable }: Case) => {
  const requests: Array<{ kind: string; name: string; isRepeated: boolean }> = []
  const seen = new Set<string>()
  await inWorld(function* ({ archive }) {
    const scope = yield* Effect.scope
    const cutOff = new Set<string>()
    const inNetwork = ({ kind, name }, run) =>
      Effect.gen(function* () {
        for (let [ms, wasTaken] = [0, false]; ms < delayMs; ms += 20) {
          if (kind === "create" && wasTaken && !archive.objects.has(name)) break
          wasTaken = archive.objects.has(name)
          yield* Effect.sleep(20)
        }
        return yield* run
      }).pipe(Effect.forkIn(scope))
    const endOutage = (sender) =>
      Effect.delay(
        Effect.sync(() => cutOff.delete(sender)),
        5_000
      )
    const sendOf = (sender: string) => (request, run) => {
      if (cutOff.has(sender) || cutOff.has(`${sender} by plan`)) return Effect.fail(away)
      // An idle database repeats its polls. Only the first of them gets accidents.
      const id = `${sender} ${request.kind} ${request.name} ${lastNumberIn(archive)}`
      const isRepeated = seen.has(id)
      seen.add(id)
      if (requests.push({ ...request, isRepeated }) - 1 !== at) return run
      if (accident === "slow") return Effect.flatMap(inNetwork(request, run), Fiber.join)
      if (accident === "late") return Effect.andThen(inNetwork(request, run), Effect.fail(away))
      if (accident === "twice") return Effect.tap(run, inNetwork(request, run))
      cutOff.add(sender)
      return Effect.andThen(Effect.forkIn(endOutage(sender), scope), Effect.fail(away))
    }
    const torn: Array<unknown> = []
    const running = new Set<{ handover: { isStandby: boolean } }>()
    const overlaps: Array<string> = []
    const start = Effect.fnUntraced(function* (name: string) {
      const db = yield* startLinked(archive, { isDurable, tuning })
      db.link.send = sendOf(name)
      running.add(db)
      // A read may fail, but must not show a part of a transaction.
      const look = Effect.ignore(Effect.map(db.all, (keys) => isWhole(keys) || torn.push({ name, keys })))
      yield* Effect.forkScoped(Effect.forever(Effect.delay(look, 1_000)))
      return db
    })
    const safe: Array<string> = []
    let count = 0
    /** Returns false if the order is not known to be in the archive. */
    const order = Effect.fnUntraced(function* (db, { mustFlush = !isDurable } = {}) {
      const key = `order/${count++}`
      const write = db.txn.transaction((own) =>
        Effect.map(own.get("counter"), (stored) => {
          own.put("counter", String(Number(Buffer.from(stored ?? "0").toString()) + 1))
          own.put(key, "")
        })
      )
      const { length } = db.warnings
      if (!(yield* Effect.isSuccess(write))) return false
      if ([...running].some((other) => other !== db && !other.handover.isStandby)) overlaps.push(key)
      // Without `durable`, a write is safe after a flush, unless the database has reported that it set writes aside.
      const isSafe = isDurable || (mustFlush && (yield* db.flush) === undefined && db.warnings.length === length)
      if (isSafe) safe.push(key)
      return isSafe
    })
    const burst = Effect.fnUntraced(function* (db) {
      for (let left = 8; left > 0 && (yield* order(db));) left--
    })

    const a = yield* start("A")
    yield* order(a)
    const [b, c] = [yield* start("B"), yield* start("C")]
    yield* order(a)
    yield* Effect.sleep(1_500)
    cutOff.add("A by plan")
    const unsent = yield* Effect.forkChild(order(a, { mustFlush: false }))
    const lateWrite = yield* Effect.forkChild(Effect.delay(order(a, { mustFlush: false }), 9_500))
    const takeover = yield* Effect.forkChild(Effect.andThen(order(b), burst(b)))
    yield* Effect.sleep(10_000)
    cutOff.delete("A by plan")
    yield* Effect.andThen(Fiber.joinAll([unsent, lateWrite]), burst(a))
    yield* Fiber.join(takeover)
    yield* Effect.sleep(accident === undefined ? 0 : delayMs)
    const { counter } = yield* restoredKeys(archive)
    for (let ms = 0; ms < 70_000 && (yield* c.all).counter !== counter; ms += 2_000) yield* Effect.sleep(2_000)
    expect((yield* c.all).counter, "C has caught up").toBe(counter)
    for (const db of [a, b]) yield* Effect.map(db.stop, () => running.delete(db))
    expect((yield* order(c)) || (yield* order(c)) || (yield* order(c)), "C writes").toBe(true)
    const restored = yield* restoredKeys(archive)
    expect(ordersIn(restored), "no write is lost").toEqual(expect.arrayContaining(safe))
    expect(overlaps, "one writer at a time").toEqual([])
    expect([isWhole(restored), torn], "only whole transactions").toEqual([true, []])
    expect(yield* c.all, "C has the state of the archive").toEqual(restored)
  })()
  return requests
}

/** Lists the accidents of all requests. A read changes nothing, so its late copies are left out. */
export const casesOf = async (isDurable: boolean): Promise<ReadonlyArray<Case & { request: string }>> =>
  (await runHandover({ isDurable })).flatMap(({ isRepeated, kind, name }, at) =>
    (isRepeated ? [] : accidents)
      .filter((accident) => ["create", "delete"].includes(kind) || accident === "slow" || accident === "outage")
      .map((accident) => ({ isDurable, accident, at, request: `${kind} ${name}` }))
  )

/** Runs the cases, and returns those that fail, with their errors. */
export const failuresOf = async (cases: ReadonlyArray<Case>) => {
  const failures: Array<string> = []
  for (const one of cases)
    await runHandover(one).catch(({ message }) => failures.push(`${JSON.stringify(one)}: ${message}`))
  return failures
}
