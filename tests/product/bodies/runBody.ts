/** Runs the body of a seed on a new store, and compares what happens with the model. */
import { makeKv } from "../../../packages/client/src/facade/Kv.ts"
import { Rng } from "../../../packages/sim/src/world/Rng.ts"
import { StoreView } from "../commitSweep/StoreView.ts"
import { makeWorld, type Network } from "../commitSweep/World.ts"
import { type Body, bodyOf, bounds, type Call, keys, lockedBy, type Rival, textOf } from "./Body.ts"
import { expectedOf, type State } from "./model.ts"

const timeoutMs = 120_000
/** How long the function waits for a rival that its locks block. */
const rivalMs = 50
const cleanUpMs = 100
const requestsPerMsMax = 50

/** One run of the function. */
interface Run {
  readonly calls: Array<Call>
  /** The results of the stages that have ended. */
  readonly results: Array<string | undefined>
  snapshotTs?: bigint
  /** The newest value of each key, from the end of the stage that has locked it. */
  readonly newest: Map<string, string | undefined>
}

export interface Result {
  readonly outcome: string
  readonly runs: number
  readonly broken: ReadonlyArray<string>
  readonly trace: ReadonlyArray<string>
}

const decoded = (bytes: Uint8Array | undefined | void) => bytes && new TextDecoder().decode(bytes)

export const runBody = async (seed: number): Promise<Result> => {
  const body = bodyOf(seed)
  await using world = await makeWorld("ReefKV", {})
  const { clock } = world
  const view = new StoreView(world, (key) => new TextEncoder().encode(key))
  // The world has the first bound already.
  for (const key of bounds.slice(1)) await view.split(key)
  if (body.isLikeCluster) await view.forgetScheduler()
  await world.rival.transactionAsync((txn) => body.stored.map((key) => txn.put(key, "old")))
  await clock.pause(10)
  const trace = [`${body.isolation}, stored: ${body.stored}`]
  const broken = new Set<string>()

  const rng = new Rng(`latencies ${seed}`)
  const latency = () => (body.latencyMsMax === 0 ? undefined : clock.pause(rng.between(0, body.latencyMsMax)))
  let requests = 0
  const deliver: Network = async (request) => {
    // Virtual time stands still while there is work, so a client that resends at once would keep it from advancing.
    if (++requests % requestsPerMsMax === 0) await clock.pause(1)
    await latency()
    const reply = await world.deliver(request)
    await latency()
    return reply
  }
  const ownTs = new Set<bigint>()
  const client = await world.connect((request) => {
    if (request.case === "prewrite" || request.case === "pessimisticLock") ownTs.add(request.value.startVersion)
    return deliver(request)
  })
  const rivalClient = await world.connect(deliver)

  const runRival = async ({ keys, takesLocks, value }: Rival) => {
    const write = async (txn) => {
      if (takesLocks) await world.run(txn.lock(keys))
      for (const key of keys) value === undefined ? txn.delete(key) : txn.put(key, value)
    }
    await rivalClient.transactionAsync(write, { timeoutMs })
    trace.push(`the rival has written ${value} to ${keys}`)
  }
  // Rivals start from here, because a transaction that the function starts would count as nested.
  const turns = body.stages.map(() => Promise.withResolvers<boolean>())
  const rivals = body.stages.map(({ rival }, i) => turns[i].promise.then((isDue) => isDue && rival && runRival(rival)))

  const runs: Array<Run> = []
  const start = (txn, call: Call) =>
    call.type === "lock" ? txn.lock(call.keys) : txn[call.type](call.key, ...("value" in call ? [call.value] : []))
  const checkLocks = async ({ calls, newest }: Run) => {
    for (const key of calls.flatMap(lockedBy)) {
      if (!ownTs.has((await view.look(key))?.startTs)) broken.add("a living transaction has lost a lock")
      if (!newest.has(key)) newest.set(key, decoded(view.versionsOf(key).at(-1)?.value))
    }
  }
  const runStages = async (txn) => {
    const run: Run = { calls: [], results: [], newest: new Map() }
    runs.push(run)
    try {
      for (const [i, { calls, pauseMs }] of body.stages.entries()) {
        run.calls.push(...calls)
        const results = (await Promise.all(calls.map(async (call) => start(txn, call)))).map(decoded)
        run.results.push(...results)
        trace.push(
          `run ${runs.length}: ${calls.map((call, at) => `${textOf(call)} ${results[at] ?? "-"}`).join(" | ")}`
        )
        await checkLocks(run)
        if (pauseMs > 0) await clock.pause(pauseMs)
        turns[i].resolve(true)
        await Promise.race([rivals[i], clock.pause(rivalMs)])
        await checkLocks(run)
      }
    } finally {
      run.snapshotTs = await txn.timestamp()
    }
  }
  const { transaction } = makeKv({ txn: client }, async () => {})
  const error = await transaction(runStages, { isolation: body.isolation, timeoutMs }).catch((error) => error)
  if (error !== undefined && error.reason === undefined) throw error
  const outcome = error?.reason ?? "committed"
  trace.push(error?.message ?? outcome)
  for (const { resolve } of turns) resolve(false)
  await Promise.all(rivals)
  await clock.pause(cleanUpMs)
  for (const key of keys) if ((await view.look(key)) !== undefined) broken.add("a lock is left behind")
  if (view.hasReplacedVersion) broken.add("a committed version is replaced")
  return { outcome, runs: runs.length, broken: [...differences(body, runs, outcome, ownTs, view), ...broken], trace }
}

function* differences(
  { isolation }: Body,
  runs: ReadonlyArray<Run>,
  outcome: string,
  ownTs: ReadonlySet<bigint>,
  view: StoreView
): Generator<string> {
  const stateAt =
    (ts: bigint): State =>
    (key) =>
      decoded(view.valueAt(key, ts))
  const modelOf = ({ calls, newest, snapshotTs }: Run, ts = snapshotTs) =>
    expectedOf(calls, stateAt(ts), (key) => newest.get(key))
  for (const run of runs) {
    const { results } = modelOf(run)
    const at = run.results.findIndex((result, i) => result !== results[i])
    if (at >= 0) yield `a call has a wrong result: ${textOf(run.calls[at])} gave ${run.results[at]}, not ${results[at]}`
  }

  const last = runs.at(-1)
  const { exists, locked, read, unprotected, written } = modelOf(last)
  const own = keys.flatMap((key) =>
    view.versionsOf(key).flatMap((one) => (ownTs.has(one.startTs) ? { key, ...one } : []))
  )
  if (outcome !== "committed") {
    if (own.length > 0) yield "a reported failure is stored"
    // A store checks an insert at the commit, so it can also find a key that a rival has created since the snapshot.
    const later = view.states().filter((ts) => ts > last.snapshotTs)
    if (outcome !== "exists") yield `the call fails with ${outcome}`
    else if (!exists && !later.some((ts) => modelOf(last, ts).exists)) yield "an insert of a missing key fails"
    return
  }
  if (exists) yield "an insert of an existing key succeeds"

  const commitTs = own[0]?.commitTs
  const holdAt = (values: Iterable<[string, string | undefined]>, ts: bigint) =>
    [...values].every(([key, value]) => stateAt(ts)(key) === value)
  // Without a version, the transaction can have taken effect in any state. It may have deleted keys that did not exist.
  const moments = commitTs === undefined ? [0n, ...view.states()].map((ts) => [ts, ts]) : [[commitTs - 1n, commitTs]]
  const stored = moments.filter(([, after]) => holdAt(written, after))
  if (stored.length === 0 || own.some((one) => one.commitTs !== commitTs || !written.has(one.key))) {
    yield "the stored values differ from the writes"
  } else if (!stored.some(([before]) => holdAt([...locked, ...(isolation === "serializable" ? read : [])], before))) {
    yield "reads are skewed"
  }
  const isOverwritten = (key: string) =>
    view.versionsOf(key).some((one) => one.commitTs > last.snapshotTs && one.commitTs < commitTs)
  if (own.some(({ key }) => unprotected.has(key) && isOverwritten(key))) yield "an update is lost"
}
