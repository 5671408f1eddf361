/** Runs one plan, and returns its steps and the rules that it breaks. */
import { equalBytes, kvrpcpb, physicalMsOf } from "@reefkv/wire"
import { ownTransaction } from "../../../../packages/client/src/contract/ownTransaction.ts"
import { makeKv } from "../../../../packages/client/src/facade/Kv.ts"
import type { BatchedRequest } from "../../../../packages/client/src/store/BatchLane.ts"
import { errorsIn, keysOf, kindOf } from "../accidents.ts"
import { StoreView } from "../StoreView.ts"
import { makeWorld, type Network } from "../World.ts"
import { clientGo } from "./clientGo.ts"
import type { Disturbance, Late, Plan } from "./Plan.ts"
import { brokenRules } from "./rules.ts"
import { bytesOf, keysIn, numberOf, type Run, runCalls, valueFor, ways } from "./ways.ts"

const historyMs = 6_000
const expiryMs = 3_500
/** A read protects its timestamp for one more `historyMs`, and the store needs some rounds of a second. */
const collectionMs = 2 * historyMs + 5_000
/** A request that is repeated more often than this is no step, because a wait repeats requests many times. */
const repeatsMax = 2
const burstMax = 300
const patientMs = 60_000
const impatientMs = 4_000
/** How long a disturbance waits for a rival that the client's locks block. */
const rivalMs = 20
const rivalHoldsMs = 300
/** Longer than the pause before a client sends a request again. */
const cleanUpMs = 1_100

export interface Result {
  readonly steps: ReadonlyArray<string>
  /** The steps that are requests of the client under test. */
  readonly requests: ReadonlyArray<string>
  readonly prewrites: ReadonlyArray<string>
  readonly outcome: string
  readonly broken: ReadonlyArray<string>
  readonly trace: ReadonlyArray<string>
}

const asRelease012 = (request: BatchedRequest): BatchedRequest =>
  request.case === "prewrite"
    ? { ...request, value: { ...request.value, forUpdateTsConstraints: [], maxCommitTs: 0n } }
    : request

export const runPlan = async ({ disturbance, late, way: wayName }: Plan): Promise<Result> => {
  const way = ways[wayName]
  await using world = await makeWorld("ReefKV", {
    takesTimestamps: way.takesTimestamps,
    takesReadTimestamps: way.single === "turn",
    offersTurns: way.single === "turn",
    historyMs
  })
  const { clock } = world
  const bytes = (key: string) => bytesOf(key, way.hasLongKeys)
  const view = new StoreView(world, bytes)
  const keys = keysIn(way)
  const nameOf = (key: Uint8Array) => keys.find((one) => equalBytes(bytes(one), key))
  const namesIn = (request: BatchedRequest) =>
    keysOf(request).flatMap((key) => (key && nameOf(world.codec.decodeKey(key))) ?? [])
  await view.split("m")
  await world.rival.transactionAsync((txn) => keys.map((key) => txn.put(bytes(key), valueFor(0))))
  await clock.pause(10)

  const steps: Array<string> = []
  const requests: Array<string> = []
  const prewrites = new Set<string>()
  const trace: Array<string> = []
  const broken = new Set<string>()
  const note = (text: string) => trace.push(`${clock.nowMs()} ms: ${text}`)

  // ---- steps, and the copies that arrive before them

  const copies = new Map<Late, BatchedRequest>()
  const lateLocks = new Set<string>()
  const counts = new Map<string, number>()
  let hasHadTurn = false
  let burst = { atMs: 0, requests: 0 }
  const deliver = async (request: BatchedRequest, name: string) => {
    if (burst.atMs !== clock.nowMs()) burst = { atMs: clock.nowMs(), requests: 0 }
    if (++burst.requests > burstMax) {
      broken.add("a client repeats requests without a pause")
      // Virtual time stands still while there is work, so the call would never time out.
      await clock.pause(patientMs)
    }
    const reply = await world.deliver(request)
    hasHadTurn ||= reply.value.hasTurn === true
    const errors = errorsIn(reply).map((error) => error.abort || Object.keys(error).find((field) => error[field]))
    note(`${name}: ${reply.value.regionError ? "region error" : errors.join(", ") || "ok"}`)
    return reply
  }
  const step = async (text: string): Promise<string | undefined> => {
    const count = (counts.get(text) ?? 0) + 1
    counts.set(text, count)
    if (count > repeatsMax) return undefined
    const name = count === 1 ? text : `${text} #${count}`
    steps.push(name)
    for (const one of late) {
      const copy = copies.get(one)
      if (copy === undefined || one.arrival !== name) continue
      copies.delete(one)
      if (copy.case === "pessimisticLock") for (const key of namesIn(copy)) lateLocks.add(key)
      // A request for a lock or a turn can wait in the store.
      await Promise.race([deliver(copy, `LATE ${one.request}`), clock.pause(1)])
    }
    return name
  }
  const textOf = (request: BatchedRequest) =>
    `${request.case.replace("pessimisticLock", "lock")} ${namesIn(request).join("")}`
  /** True for the read with which a client protects its snapshot, if the transaction has read no key yet. */
  const isHold = (request: BatchedRequest) => request.case === "get" && namesIn(request).length === 0
  const locksNow = async () => new Map(await Promise.all(keys.map(async (key) => [key, await view.look(key)] as const)))
  /** Records the versions first, because garbage collection can delete them during the pause. */
  const wait = async (ms: number) => {
    await locksNow()
    await clock.pause(ms)
  }

  // ---- the rival

  let isPrepared = false
  const rivalClient = await world.connect(async (request) =>
    !isPrepared || isHold(request)
      ? world.deliver(request)
      : deliver(request, (await step(`rival's ${textOf(request)}`)) ?? `rival's ${textOf(request)}`)
  )
  const patient = { timeoutMs: patientMs }
  const rivalWork: Array<Promise<unknown>> = []
  let rivalCommits = 0
  const asRival = (work: Promise<unknown>) => {
    const ended = work.catch((error) => {
      if (error.reason === undefined) throw error
      note(`the rival fails: ${error.message}`)
      broken.add("a key stays blocked")
    })
    rivalWork.push(ended)
    return ended
  }
  const increment = async () => {
    const body = async (txn) => {
      const values = await world.run(txn.batchGet(keys.map(bytes)))
      for (const [i, key] of keys.entries()) txn.put(bytes(key), valueFor(numberOf(values[i]) + 1))
    }
    await rivalClient.transactionAsync(body, patient)
    rivalCommits++
    await locksNow()
  }
  const read = async (key: string) => numberOf(await rivalClient.snapshot(patient).getAsync(bytes(key)))
  const mayLock = Promise.withResolvers<boolean>()
  const lockLastKey = async (txn) => {
    await world.run(txn.timestamp)
    if (!(await mayLock.promise)) return
    await world.run(txn.lock([bytes(keys.at(-1))]))
    await clock.pause(rivalHoldsMs)
  }

  const olderTs = await world.timestamp()
  const prewriteLastKey = async () => {
    const key = view.encoded(keys.at(-1))
    const fields = async () => ({ context: await view.contextOf(keys.at(-1)), startVersion: olderTs })
    const lock = { mutations: [kvrpcpb.Mutation.create({ key })], primaryLock: key, lockTtl: patientMs }
    const prewrite = kvrpcpb.PrewriteRequest.create({ ...(await fields()), ...lock })
    await deliver({ case: "prewrite", value: prewrite }, "an older prewrite")
    await clock.pause(rivalHoldsMs)
    const rollback = kvrpcpb.BatchRollbackRequest.create({ ...(await fields()), keys: [key] })
    await deliver({ case: "batchRollback", value: rollback }, "its rollback")
  }

  // ---- the client under test

  const runs: Array<Run> = []
  const ownTs = new Set<bigint>()
  let lastTs = 0n
  let outcome: string | undefined
  /** True until the first run may have lost or released a lock. */
  let mustHoldLocks = true
  let isCleanUpHindered = false
  let isSilent = false
  let isDisturbing = false

  const checkLiving = async () => {
    if (!mustHoldLocks || runs.length !== 1) return
    const [held, locks] = [[...runs[0].locked.keys()], await locksNow()]
    if (held.some((key) => !ownTs.has(locks.get(key)?.startTs))) broken.add("a living transaction has lost a lock")
  }
  const disturb = async ({ pause, regions, rival }: Disturbance): Promise<void> => {
    // Let the requests that the client has sent before this one take effect.
    await clock.pause(1)
    if (regions === "merge") await view.merge("a", "x")
    if (regions === "split") await view.split("b")
    if (regions !== undefined) await step(`after the ${regions}`)
    // Heartbeats begin with the first lock. If its request is held back, that lock has expired when it is granted.
    if (pause !== undefined && (pause !== "heartbeats" || runs[0].locked.size === 0)) mustHoldLocks = false
    isSilent = pause === "timeout" && outcome === undefined
    if (pause !== undefined) {
      await wait(expiryMs)
      await step("after a lock's life")
    }
    if (rival !== undefined) {
      if (rival === "locks") mayLock.resolve(true)
      else if (rival === "prewrites") void asRival(prewriteLastKey())
      else void asRival(rival === "writes" ? increment() : Promise.all(keys.map(read)))
      await clock.pause(rivalMs)
      await step("after the rival")
    }
    if (pause === "collection" || pause === "heartbeats") {
      await wait(collectionMs)
      await step("after garbage collection")
    }
    isCleanUpHindered = pause !== undefined && pause !== "expiry" && outcome !== undefined
  }

  /** Returns the reply in an object, so that the caller does not wait for it. */
  const pass = async (request: BatchedRequest): Promise<{ reply: ReturnType<Network> | "lost" }> => {
    if (isSilent) return { reply: "lost" }
    if (isHold(request)) return { reply: world.deliver(request) }
    const name = await step(textOf(request))
    if (name !== undefined) requests.push(name)
    const one = late.find((one) => one.request === name)
    const isDisturbed = name !== undefined && name === disturbance?.at
    if (isDisturbed) {
      isDisturbing = true
      await disturb(disturbance)
      isDisturbing = false
    }
    await checkLiving()
    if (/prewrite|Rollback/.test(request.case) && runs[0]?.locked.size > 0) mustHoldLocks = false
    if (one !== undefined) copies.set(one, request)
    const isCutOff = isSilent || (isDisturbed && disturbance.pause === "collection")
    if (one?.fate === "delayed" || (isCutOff && one === undefined)) return { reply: "lost" }
    const reply = deliver(request, name ?? textOf(request))
    return { reply: one?.fate === "unanswered" || isCutOff ? reply.then(() => "lost") : reply }
  }
  /** The client's requests pass one at a time, so a disturbance holds back all that follow. */
  let queue: Promise<unknown> = Promise.resolve()
  const network: Network = async (sent) => {
    const request = way.client === "0.12" ? asRelease012(sent) : sent
    if (!isPrepared) return world.deliver(request)
    if (request.case === "prewrite") prewrites.add(kindOf(request))
    if (request.case === "prewrite" || request.case === "pessimisticLock") {
      lastTs = request.value.startVersion
      ownTs.add(lastTs)
    }
    if (isSilent || (isDisturbing && disturbance.pause === "collection")) return "lost"
    if (isDisturbing && disturbance.pause === "heartbeats" && request.case === "txnHeartBeat")
      return world.deliver(request)
    const passed = queue.then(() => pass(request))
    queue = passed
    return (await passed).reply
  }

  const client = await world.connect(network)
  for (const one of [client, rivalClient]) await world.run(one.snapshot().batchGet(keys.map(bytes)))
  if (way.single === "spare") await client.transactionAsync((txn) => txn.put(bytes("b"), valueFor(0)), ownTransaction)
  const preparedTs = await world.timestamp()
  if (disturbance?.rival === "locks") {
    void asRival(rivalClient.transactionAsync(lockLastKey, patient))
    await clock.pause(1)
  }
  isPrepared = true
  const transaction =
    way.client === "client-go"
      ? clientGo(world, view, network, nameOf)
      : makeKv({ txn: client }, async () => {}).transaction
  const body = (txn) => {
    runs.push({ read: new Map(), locked: new Map(), written: new Map() })
    return runCalls(way, txn, runs.at(-1))
  }
  const timeoutMs = disturbance?.pause === "timeout" ? impatientMs : patientMs
  const options = way.single === undefined ? { isolation: way.isolation ?? "snapshot" } : ownTransaction
  const error = await transaction(body, { ...options, timeoutMs }).catch((error) => error)
  if (way.single === "spare" && [...ownTs][0] > preparedTs) broken.add("the write has not started at a spare")
  const isUndisturbed = late.length === 0 && disturbance === undefined
  if (way.single === "turn" && isUndisturbed && !hasHadTurn) broken.add("the update has had no turn")
  if (error !== undefined && error.reason === undefined) throw error
  outcome = error?.reason ?? "committed"
  isSilent = false
  mustHoldLocks = false
  note(`the call ends after ${runs.length} runs: ${error?.message ?? outcome}`)

  // ---- afterwards

  const readAfterwards = new Map<string, number>()
  if (outcome === "undetermined" && way.client === undefined) {
    // A key whose request is still on its way comes first. Reading another key first could end the transaction.
    const order = new Set([...[...copies.values()].flatMap(namesIn), ...keys])
    for (const key of order) await asRival(read(key).then((value) => readAfterwards.set(key, value)))
  }
  await step("after the outcome")
  do {
    await queue
    await wait(cleanUpMs)
  } while (isDisturbing)
  mayLock.resolve(false)
  await Promise.all(rivalWork)
  const checkCleanUp = async () => {
    if (outcome !== "committed" || isCleanUpHindered) return
    for (const [key, lock] of await locksNow()) {
      // A store cannot refuse every late lock request, but such a lock holds no value, and expires.
      const isLate = lock?.type === kvrpcpb.Op.PessimisticLock && lateLocks.has(key)
      if (lock?.startTs === lastTs && !isLate) broken.add("a lock is left behind after a commit")
    }
  }
  await checkCleanUp()

  // Without an arrival all stages run, so that the result lists every step.
  const stages = {
    "after the clean-up": async () => {},
    "after a later read": () => asRival(Promise.all(keys.map(read))),
    "after a later write": () => asRival(increment()),
    "after a later expiry": () => wait(expiryMs),
    "after a later collection": async () => {
      await wait(collectionMs)
      const safePoint = await world.run(world.part.pd.gcSafePoint())
      if (physicalMsOf(safePoint) <= physicalMsOf(lastTs)) broken.add("garbage collection is held back")
    }
  }
  for (const [name, stage] of Object.entries(stages)) {
    if (copies.size === 0) break
    await stage()
    await step(name)
    await checkCleanUp()
  }
  isPrepared = false
  await asRival(increment())
  await clock.pause(rivalMs)
  await locksNow()

  const observed = { outcome, lastRun: runs.at(-1), ownTs, rivalCommits, readAfterwards }
  for (const key of keys) note(`${key} has had the values ${view.versionsOf(key).map(({ value }) => numberOf(value))}`)
  return {
    steps,
    requests,
    prewrites: [...prewrites],
    outcome,
    broken: [...brokenRules(way, observed, view), ...broken],
    trace
  }
}
