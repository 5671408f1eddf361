/**
 * A transactional client on virtual time, whose store answers from a script. Without a script, the store accepts every
 * request. The keys below "m" are in one region, and all others in a second one.
 */
import { composeTimestamp, EMPTY, kvrpcpb, StoreFeature } from "@reefkv/wire"
import { Clock, Duration, Effect, Exit, Result, Scheduler, Scope } from "effect"
import { KvError } from "../../src/contract/KvError.ts"
import { plainForm } from "../../src/keyForm/KeyForm.ts"
import { makeRouting } from "../../src/routing/makeRouting.ts"
import { TxnParts } from "../../src/txn/attempt/TxnParts.ts"
import { makeTransactions } from "../../src/txn/run/makeTransactions.ts"

export const bytes = (key: string): Uint8Array => new TextEncoder().encode(key)
export const text = (value: Uint8Array | undefined) => value && new TextDecoder().decode(value)
/** A function that writes these keys. */
export const writing =
  (...keys: ReadonlyArray<string>) =>
  (txn) => {
    for (const key of keys) txn.put(key, "new")
  }
/** Five such keys make a transaction too large for async commit. Logs show only their first letters. */
export const long = (letters: string) => [...letters].map((key) => key.padEnd(900, "."))
export const failure = (reason: KvError["reason"], more = {}) => new KvError({ reason, message: reason, ...more })
export const refusal = (error: Partial<kvrpcpb.KeyError>) => {
  const full = kvrpcpb.KeyError.create(error)
  return { error: full, errors: [full] }
}
export const conflictOn = (key: string, conflictTs = 7n, conflictCommitTs = 8n) =>
  refusal({ conflict: kvrpcpb.WriteConflict.create({ key: bytes(key), conflictTs, conflictCommitTs }) })
export const olderTs = composeTimestamp(990, 0)
export const newerTs = composeTimestamp(900_000, 0)
export const lockOn = (key: string, lockVersion: bigint, lockType = kvrpcpb.Op.Put, lockTtl = 3_000) =>
  refusal({ locked: kvrpcpb.LockInfo.create({ key: bytes(key), lockVersion, lockType, lockTtl }) })
export const collected = "the data at timestamp 1 was garbage collected"

/** A test that needs more steps than this has met an endless loop. */
const stepsMax = 1_000
const turn = () => new Promise(setImmediate)
const microtasks = new Scheduler.MixedScheduler("sync")

const makeTime = () => {
  const timers = new Set<{ atMs: number; ring: () => void }>()
  const nanos = () => BigInt(Math.round(time.nowMs * 1e6))
  const setTimer = (ms: number, ring: () => void) => {
    const timer = { atMs: time.nowMs + ms, ring }
    timers.add(timer)
    return () => void timers.delete(timer)
  }
  const time = {
    nowMs: 0,
    pause: (ms: number) => new Promise<void>((ring) => setTimer(ms, ring)),
    clock: {
      currentTimeMillisUnsafe: () => time.nowMs,
      monotonicTimeNanosUnsafe: nanos,
      sleep: (duration) =>
        Effect.callback((resume) => Effect.sync(setTimer(Duration.toMillis(duration), () => resume(Effect.void))))
    },
    /** Lets time pass until the promise has ended, and the work that needs no further time. */
    until: async <A>(work: Promise<A>): Promise<A> => {
      let hasEnded = false
      const end = () => {
        hasEnded = true
      }
      work.then(end, end)
      for (let steps = 0; steps < stepsMax; steps++) {
        await turn()
        if (hasEnded) return work
        const [first] = [...timers].sort((a, b) => a.atMs - b.atMs)
        if (first === undefined) break
        timers.delete(first)
        time.nowMs = Math.max(time.nowMs, first.atMs)
        first.ring()
      }
      throw new Error("the call does not end")
    }
  }
  return time
}

const keysIn = ({ key, keys, mutations, primaryLock }): ReadonlyArray<Uint8Array> =>
  keys ?? mutations?.map((one) => one.key) ?? [key ?? primaryLock ?? EMPTY]

const protocolOf = ({ reads, takesTimestamp, tryOnePc, useAsyncCommit }): string =>
  (reads ? ":reads" : tryOnePc ? ":1pc" : useAsyncCommit ? ":async" : "") + (takesTimestamp ? ":ts" : "")

export interface Setting {
  readonly isTikv?: boolean
  /** True if the store offers to obtain the timestamp of a commit. */
  readonly takesTimestamps?: boolean
  /** True if the client does not know the regions yet, which rules out the fast path for several keys. */
  readonly isCold?: boolean
  readonly options?: object
}

export const scripted = ({ isCold, isTikv, options = {}, takesTimestamps }: Setting = {}) => {
  const time = makeTime()
  const scope = Scope.makeUnsafe()
  const provided = <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) =>
    effect.pipe(
      Effect.provideService(Clock.Clock, time.clock),
      Effect.provideService(Scope.Scope, scope),
      Effect.provideService(Scheduler.Scheduler, microtasks)
    )
  const effect = <A, E>(work: Effect.Effect<A, E>) => Effect.runPromise(provided(work), { scheduler: microtasks })
  const scripts = new Map<string, Array<unknown>>()
  const log: Array<string> = []
  const sent = []
  const issued: Array<bigint> = []
  const values = new Map<string, string>()
  let count = 0
  const newTs = () => composeTimestamp(1_000 + Math.floor(time.nowMs), 2 * ++count)
  const stored = (key: Uint8Array) => (values.has(text(key)) ? bytes(values.get(text(key))) : undefined)

  const healthy = {
    prewrite: ({ maxCommitTs, reads, takesTimestamp, tryOnePc, useAsyncCommit }) => {
      const ts = newTs()
      if (maxCommitTs !== 0n && maxCommitTs < ts) return {}
      const spareTs = takesTimestamp ? ts + 1n : 0n
      return tryOnePc || reads ? { onePcCommitTs: ts, spareTs } : { minCommitTs: useAsyncCommit ? ts : 0n, spareTs }
    },
    get: ({ key }) => ({ value: stored(key) ?? EMPTY, notFound: stored(key) === undefined }),
    batchGet: ({ keys }) => ({ pairs: keys.filter(stored).map((key) => ({ key, value: stored(key) })) }),
    pessimisticLock: ({ mutations }) => ({
      values: mutations.map(({ key }) => stored(key) ?? EMPTY),
      notFounds: mutations.map(({ key }) => stored(key) === undefined)
    })
  }
  const answer = async ({ case: name, value }, waiter) => {
    const keys = keysIn(value).map((key) => text(key)[0])
    log.push(`${name}${protocolOf(value)} ${keys.length > 9 ? keys.length : keys.join("")}`)
    sent.push({ name, atMs: time.nowMs, ...value })
    const next = scripts.get(name)?.shift()
    const given = await (typeof next === "function" ? next(value) : next)
    if (given === "silence" || log.length > stepsMax) return
    if (given === "lost") return waiter()?.onLost(undefined, true)
    const Reply = kvrpcpb[`${name[0].toUpperCase()}${name.slice(1)}Response`]
    waiter()?.onReply({ case: name, value: Reply.create(given ?? healthy[name]?.(value)) })
  }
  const lane = {
    features: takesTimestamps ? StoreFeature.commitTimestamp : 0,
    send: (ticket) => void answer(ticket.request, () => ticket.waiter),
    withdraw: (ticket) => {
      ticket.waiter = undefined
      return true
    }
  }
  const connection = { storeId: 1, address: "the store", lane: () => lane }
  const stores = {
    connected: () => connection,
    resolve: (_, done) => done(Result.succeed(connection)),
    suspect: () => {}
  }

  /** A script for "timestamp" has functions, which may wait, and may return an error. */
  const timestamp = async () => {
    log.push("timestamp")
    if (log.length > stepsMax) return failure("closed")
    const given = await scripts.get("timestamp")?.shift()?.()
    return given instanceof KvError ? given : issued[issued.push(newTs()) - 1]
  }
  const kind = isTikv ? { name: "TiKV", isV1Ttl: false } : { name: "ReefKV" }
  const pd = {
    clusterId: 1n,
    servers: { known: () => kind, learn: () => Effect.succeed(kind) },
    region: (key) => Effect.sync(() => regions[text(key) < "m" ? 0 : 1]),
    batchScanRegions: () => Effect.succeed(regions),
    timestamp: () =>
      Effect.flatMap(Effect.promise(timestamp), (ts) => (ts instanceof KvError ? Effect.fail(ts) : Effect.succeed(ts))),
    timestampAtOnce: (onTimestamp, onFail) =>
      void timestamp().then((ts) => (ts instanceof KvError ? onFail() : onTimestamp(ts)))
  }
  const { context, txnCodec: codec } = plainForm(pd)
  const bound = codec.encodeRegionKey(bytes("m"))
  const regions = [
    [EMPTY, bound],
    [bound, EMPTY]
  ].map(([startKey, endKey], i) => {
    const leader = { id: 11 + i, storeId: 1, role: 0 }
    return { leader, region: { id: 1 + i, startKey, endKey, regionEpoch: { confVer: 1, version: 1 }, peers: [leader] } }
  })
  const routing = Effect.runSync(
    provided(makeRouting({ pd, codec, context, options, makeStores: () => Effect.succeed(stores) }))
  )
  if (!isCold) for (const { leader, region } of regions) routing.cache.insert(region, leader)

  const parts = new TxnParts(routing, { nextDoubleUnsafe: () => 0.5 }, (work) => void routing.fork(work))
  const holds = new Set()
  parts.holds = holds
  // A script for "kept" has the errors of the checks that TiKV needs.
  parts.kept.ofTikv = () => Effect.suspend(() => scripts.get("kept")?.shift() ?? Effect.undefined)
  // A script for "resolve" says whether the lock's transaction is still running.
  const clearLocks = ([lock]) =>
    Effect.sync(() => {
      log.push("resolve")
      return { ignored: [], committed: [], held: scripts.get("resolve")?.shift() === "running" ? lock : undefined }
    })
  const client = makeTransactions(parts, clearLocks)

  /** Yields "committed", or the error. Unless the options say otherwise, the function runs only once. */
  const start = (body, options = {}) =>
    client.transactionAsync(body, { attempts: 1, ...options }).then(
      () => "committed",
      (error) => error
    )
  return {
    client,
    parts,
    pd,
    time,
    effect,
    /** The values that reads and locks return. */
    values,
    /** The transactions whose snapshots are protected from garbage collection. */
    holds,
    log,
    /** The timestamps that the scheduler has issued. */
    issued,
    requests: (name: string) => sent.filter((one) => one.name === name),
    /** The log without the requests to the scheduler. */
    storeLog: () => log.filter((line) => line !== "timestamp"),
    /**
     * Sets the next answers to a kind of request: the fields of a reply, "lost", "silence", undefined for the usual
     * answer, or a function that yields one of these.
     */
    on: (name: string, ...answers: ReadonlyArray<unknown>) => void scripts.set(name, [...answers]),
    /** An answer that takes `ms`. */
    after: (ms: number, answer?: unknown) => () => time.pause(ms).then(() => answer),
    start,
    run: (body, options = {}) => time.until(start(body, options)),
    wait: (ms: number) => time.until(time.pause(ms)),
    close: () => effect(Scope.close(scope, Exit.void))
  }
}
export type Scripted = ReturnType<typeof scripted>
