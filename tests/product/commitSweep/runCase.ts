/** Runs one transaction with one accident, and judges what is visible afterwards. */
import { createHash } from "node:crypto"
import { Effect } from "effect"
import { KvError } from "../../../packages/client/src/index.ts"
import type { BatchedRequest } from "../../../packages/client/src/store/BatchLane.ts"
import { type Accident, errorsIn, keysOf, kindOf, type Target } from "./accidents.ts"
import { makeWorld, type Servers } from "./World.ts"
import type { Way } from "./ways.ts"

export interface Observed {
  /** "committed", or the reason of the error. */
  readonly outcome: string
  /** How often the transaction's function ran. */
  readonly runs: number
  /** The value of each shared key afterwards, except for keys that the rival has overwritten. */
  readonly values: ReadonlyArray<string | undefined>
  /** The runs whose own key exists afterwards. */
  readonly visibleRuns: ReadonlyArray<number>
}

/** Returns what is wrong, if the transaction is partly visible, or its visibility contradicts its outcome. */
export const verdict = ({ outcome, runs, values, visibleRuns }: Observed): string | undefined => {
  const isVisible = visibleRuns.length > 0
  if (visibleRuns.some((run) => run !== runs)) return "a run that was repeated is visible"
  if (values.some((value) => value !== (isVisible ? `run ${runs}` : "old"))) return "it is partly visible"
  if (outcome === "committed" && !isVisible && values.length > 0) return "a reported commit is not visible"
  if (outcome !== "committed" && outcome !== "undetermined" && isVisible) return "a reported failure is visible"
  return undefined
}

const renewals = {
  extended: Effect.succeed(2n ** 62n),
  ended: Effect.succeed(1n),
  failing: Effect.fail(new KvError({ reason: "unavailable", message: "the limit cannot be renewed" }))
}

/** Shows all fields. Long byte strings are replaced by their hashes. */
const shown = (message: object): string =>
  JSON.stringify(message, function (name, part) {
    if (typeof part === "bigint") return String(part)
    const bytes = this[name]
    if (!(bytes instanceof Uint8Array)) return part
    return bytes.length > 40 ? createHash("sha1").update(bytes).digest("hex") : Buffer.from(bytes).toString("latin1")
  })

/** `at` is the index of the request that the accident strikes. The reads of the function are not counted. */
export const runCase = async (servers: Servers, way: Way, accident?: Accident, at = 0) => {
  const { isolation = "snapshot", locks = [], reads = [], writes = [] } = way
  await using world = await makeWorld(servers, way)
  const allKeys = [...new Set([...reads, ...locks, ...writes])]
  await world.rival.transactionAsync((txn) => allKeys.map((key) => txn.put(key, "old")))
  await world.clock.pause(10)
  world.olderTs = await world.timestamp()

  const onlyRead = reads.filter((key) => !writes.includes(key))
  const trace: Array<string> = []
  const targets: Array<Target> = []
  const locked = new Set<string>()
  const strikes: Array<Promise<unknown>> = []
  let pending = accident
  let isReading = true
  const isRetryOf = (request: BatchedRequest, { request: first }: Target): boolean =>
    request.case === first.case && world.decoded(keysOf(request)[0]) === world.decoded(keysOf(first)[0])
  const client = await world.connect(async (request, network) => {
    const index = targets.length
    trace.push(`${world.clock.nowMs()} > ${request.case} ${shown(request.value)}`)
    if (!isReading) {
      const keys = keysOf(request).map(world.decoded)
      targets.push({ request, locked: [...locked], onlyRead, free: keys.filter((key) => !locked.has(key)) })
      if (request.case === "prewrite" || request.case === "pessimisticLock") for (const key of keys) locked.add(key)
    }
    const isStruck = !isReading && (pending === accident ? index === at : isRetryOf(request, targets[at]))
    const striking = isStruck ? pending : undefined
    if (striking !== undefined) pending = striking.next
    const answer = striking === undefined ? network(request) : striking.strike(world, { ...targets[at], request })
    if (striking !== undefined) strikes.push(answer)
    const reply = await answer
    trace.push(`${world.clock.nowMs()} < ${request.case} ${reply === "lost" ? reply : shown(errorsIn(reply))}`)
    return reply
  })
  if (!way.isCold) await world.run(client.snapshot().batchGet(allKeys))

  let runs = 0
  const ownKey = (run: number): string => `${writes.at(-1)}/${run}`
  const body = Effect.fnUntraced(function* (txn) {
    runs++
    isReading = true
    for (const key of reads) yield* txn.get(key)
    isReading = false
    for (const key of locks) yield* txn.getForUpdate(key)
    if (way.limit !== undefined && runs === 1) txn.limitCommit({ timestamp: 1n, renew: renewals[way.limit] })
    if (way.presumes && txn.presumeAbsence() !== undefined) txn.insert(ownKey(runs), `run ${runs}`)
    for (const key of writes.length === 0 ? [] : [...writes, ownKey(runs)]) txn.put(key, `run ${runs}`)
  })
  const options = { isolation, attempts: 4 }
  const call = way.usesEffect
    ? world.run(client.transaction(body, options))
    : client.transactionAsync((txn) => world.run(body(txn)), options)
  const error = await call.then(
    () => undefined,
    (error) => error
  )
  if (error !== undefined && error.reason === undefined) throw error
  const outcome = error?.reason ?? "committed"
  trace.push(`${world.clock.nowMs()} ${outcome} ${error?.code} ${error?.message}`)
  const sentBeforeOutcome = targets.length

  // Let the background work end. The pause also exceeds the interval of heartbeats, so a forgotten one is recorded.
  await world.clock.pause(1_100)
  await Promise.all(strikes)
  if (pending !== undefined) throw new Error("the accident has not happened")
  for (const request of world.delayed) await world.deliver(request)
  const ownKeys = writes.length === 0 ? [] : Array.from({ length: runs }, (_, i) => ownKey(i + 1))
  const shared = writes.filter((key) => !world.rivalKeys.has(key))
  // Locking waits for every remaining lock, where a plain read could ignore the lock of an undetermined transaction.
  await world.run(world.rival.transaction((txn) => txn.lock([...allKeys, ...ownKeys]), { timeoutMs: 60_000 }))
  const found = await world.run(world.rival.snapshot().batchGet([...shared, ...ownKeys]))
  const texts = found.map((value) => value && new TextDecoder().decode(value))
  const visibleRuns = ownKeys.flatMap((_, i) => (texts[shared.length + i] === `run ${i + 1}` ? i + 1 : []))
  const observed: Observed = { outcome, runs, values: texts.slice(0, shared.length), visibleRuns }
  trace.push(shown(observed))
  const kinds = targets.map(({ request }) => kindOf(request))
  return { observed, targets: [...targets], kinds, sentBeforeOutcome, trace: [...trace] }
}
