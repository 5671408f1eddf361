/**
 * The parts of a transactional client over stores whose answers a test scripts. Everything runs synchronously on a
 * virtual clock, so a wait that never ends fails the test at once.
 */
import { composeTimestamp, kvrpcpb, makeKeyCodec } from "@reefkv/wire"
import { Cause, Clock, Context, Duration, Effect, Exit, Scheduler } from "effect"
import { KvError } from "../../src/contract/KvError.ts"
import { Contention } from "../../src/txn/call/Contention.ts"
import { Nesting } from "../../src/txn/call/Nesting.ts"
import { TimeLimit } from "../../src/txn/call/TimeLimit.ts"
import { Watchdog } from "../../src/txn/call/Watchdog.ts"
import { makeClearLocks } from "../../src/txn/locks/clearLocks.ts"
import { KeyQueue } from "../../src/txn/locks/KeyQueue.ts"
import { TxnRequests } from "../../src/txn/requests/TxnRequests.ts"
import { RerunQueue } from "../../src/txn/retries/RerunQueue.ts"

export const bytes = (key: string): Uint8Array => new TextEncoder().encode(key)
export const text = (key: Uint8Array): string => new TextDecoder().decode(key)
/** Each letter is a key. */
export const keysOf = (letters: string) => [...letters].map(bytes)
export const itemsOf = (letters: string) => keysOf(letters).map((key) => ({ key }))
/** Returns sorted keys. */
export const numbered = (count: number, prefix = "k") =>
  Array.from({ length: count }, (_, i) => `${prefix}${String(i).padStart(5, "0")}`)

/** The timestamp of a time on the virtual clock, which starts at 0. */
export const tsAt = (ms: number, logical = 0): bigint => composeTimestamp(1_000_000 + ms, logical)
export const otherTs = tsAt(-1_000)

/** A prewritten lock of another transaction, which expires at 2,000 ms. */
export const lockAt = (key: string, fields: Partial<kvrpcpb.LockInfo> = {}) =>
  kvrpcpb.LockInfo.create({ key: bytes(key), primaryLock: bytes("p"), lockVersion: otherTs, lockTtl: 3_000, ...fields })
export const pessimistic = { lockType: kvrpcpb.Op.PessimisticLock }
export const keyError = kvrpcpb.KeyError.create
export const denied = keyError({ abort: "permission denied: no right to write" })
export const unreachable = new KvError({ reason: "unavailable", message: "the store is down" })

/** The answers of a store to a lock request. */
export const refusedWith = (error: Partial<kvrpcpb.KeyError>, afterMs = 0) => ({ errors: [keyError(error)], afterMs })
export const grantedAt = (conflictTs: bigint, value?: string) => ({
  results: [{ existence: value !== undefined, value: bytes(value ?? ""), lockedWithConflictTs: conflictTs }]
})
/** Answers with each of `answers` once, and then with success. */
export const inTurn =
  (...answers: Array<object>) =>
  () =>
    answers.shift()

const replies = {
  pessimisticLock: kvrpcpb.PessimisticLockResponse,
  pessimisticRollback: kvrpcpb.PessimisticRollbackResponse,
  txnHeartBeat: kvrpcpb.TxnHeartBeatResponse,
  checkTxnStatus: kvrpcpb.CheckTxnStatusResponse,
  checkSecondaryLocks: kvrpcpb.CheckSecondaryLocksResponse,
  resolveLock: kvrpcpb.ResolveLockResponse,
  scanLock: kvrpcpb.ScanLockResponse
}
type Name = keyof typeof replies
const stepsMax = 20_000
const requestsMax = 5_000

const makeTime = () => {
  const timers: Array<{ readonly atMs: number; readonly ring: () => void }> = []
  let nowMs = 0
  const after = (ms: number, ring: () => void) => {
    const timer = { atMs: nowMs + Math.max(0, ms), ring }
    timers.splice(timers.findLastIndex(({ atMs }) => atMs <= timer.atMs) + 1, 0, timer)
    return () => void (timers.includes(timer) && timers.splice(timers.indexOf(timer), 1))
  }
  const runUntil = (isDone: () => boolean): void => {
    for (let steps = 0; !isDone(); steps++) {
      const timer = timers.shift()
      if (timer === undefined || steps === stepsMax) throw new Error("the wait does not end")
      nowMs = timer.atMs
      timer.ring()
    }
  }
  const advance = (ms = 0): void => {
    const endMs = nowMs + ms
    runUntil(() => timers.length === 0 || timers[0].atMs > endMs)
    nowMs = endMs
  }
  const clock = {
    currentTimeMillisUnsafe: () => nowMs,
    monotonicTimeNanosUnsafe: () => BigInt(Math.round(nowMs * 1e6)),
    sleep: (duration) =>
      Effect.callback((resume) => Effect.sync(after(Duration.toMillis(duration), () => resume(Effect.void))))
  }
  const scheduler = new Scheduler.MixedScheduler("async", (task) => after(0, task))
  const fork = <A, E>(effect: Effect.Effect<A, E>) =>
    Effect.runForkWith(Context.make(Clock.Clock, clock))(effect, { scheduler })
  /** Runs the effect, and then the background work that is due. Throws the effect's error. */
  const run = <A, E>(effect: Effect.Effect<A, E>): A => {
    const fiber = fork(effect)
    runUntil(() => fiber.pollUnsafe() !== undefined)
    advance()
    const exit = fiber.pollUnsafe()
    if (Exit.isFailure(exit)) throw Cause.squash(exit.cause)
    return exit.value
  }
  return { nowMs: () => nowMs, after, advance, clock, fork, run }
}

/** Keys with the same first byte are in the same region. */
const regionOf = ([first = 0]: Uint8Array) => ({
  id: first,
  start: Uint8Array.of(first),
  end: Uint8Array.of(first + 1),
  context: kvrpcpb.Context.create()
})

export const scriptedStores = ({ servers = "ReefKV" } = {}) => {
  const { after, clock, ...time } = makeTime()
  const { fork, nowMs, run } = time
  /**
   * Each function returns the fields of the reply, or a KvError. `afterMs` delays the reply. The default is an
   * immediate success.
   */
  const answers: Partial<Record<Name, (request) => object | undefined>> = {}
  const requests = []
  const regions = new Map<number, ReturnType<typeof regionOf>>()
  const locate = (key: Uint8Array) => {
    if (!regions.has(key[0])) regions.set(key[0], regionOf(key))
    return regions.get(key[0])
  }
  const send = ({ key, name, transport }, deadlineMs: number, { onFail, onReply }): void => {
    const region = locate(key)
    const { value } = transport.request(region)
    const keys = (value.keys ?? value.mutations?.map((mutation) => mutation.key) ?? [key]).map(text)
    const request = { ...value, name, keys, atMs: nowMs(), deadlineMs }
    if (requests.push(request) > requestsMax) throw new Error("the requests do not end")
    const answer = answers[name]?.(request) ?? {}
    const { afterMs = 0, ...fields } = answer
    const late = () => onFail(new KvError({ reason: "deadline", message: `${name} got no answer` }))
    if (answer instanceof KvError) after(0, () => onFail(answer))
    else if (nowMs() + afterMs <= deadlineMs) after(afterMs, () => onReply({ value: replies[name].create(fields) }))
    else after(deadlineMs - nowMs(), late)
  }
  const runUntil = (command, deadlineMs: number) =>
    Effect.callback((resume) =>
      send(command, deadlineMs, {
        onReply: (reply) => resume(Effect.succeed({ reply })),
        onFail: (error) => resume(Effect.fail(error))
      })
    )
  let issued = 0
  const routing = {
    fork,
    cache: { locate },
    codec: makeKeyCodec("V1", "txn"),
    settings: { timeoutMs: 15_000, attemptTimeoutMs: 5_000 },
    stores: {},
    pd: {
      servers: { known: () => ({ name: servers }) },
      timestamp: () => Effect.map(Effect.yieldNow, () => tsAt(Math.floor(nowMs()), ++issued))
    },
    runner: {
      clock,
      nowMs,
      send,
      runUntil,
      run: (command, timeoutMs: number) => Effect.suspend(() => runUntil(command, nowMs() + timeoutMs))
    }
  }
  // The random number 0 makes the backoffs 2, 4, 8, ... 100 ms long.
  const parts = Object.assign(new TxnRequests(routing, { nextDoubleUnsafe: () => 0 }, fork), {
    bodies: new Watchdog(routing),
    firstLocks: new KeyQueue(),
    holds: new Set(),
    sharedLocks: new Map(),
    reruns: new RerunQueue()
  })
  return {
    ...time,
    answers,
    parts,
    clearLocks: makeClearLocks(parts),
    failureOf: <A>(effect: Effect.Effect<A, KvError>): KvError => run(Effect.flip(effect)),
    sent: (name: Name) => requests.filter((request) => request.name === name),
    /** Returns the name and the keys of each request since the last call. */
    takeLog: (): Array<string> => requests.splice(0).map(({ keys, name }) => `${name} ${keys}`.trim()),
    newCall: ({ timeoutMs = 15_000, isDefault = false, outer = undefined, ...fields } = {}) => ({
      time: new TimeLimit(nowMs(), timeoutMs, isDefault),
      nesting: new Nesting(outer),
      contention: new Contention(),
      attemptsMax: Number.MAX_SAFE_INTEGER,
      isolation: "snapshot",
      signal: undefined,
      ...fields
    })
  }
}

/** A running function that has started other transactions. */
export const outerRun = (fields = {}) => ({
  nesting: new Nesting(undefined),
  isOpen: true,
  deadlineMs: 60_000,
  startTs: otherTs,
  lockTs: otherTs,
  canConflict: () => false,
  ...fields
})
