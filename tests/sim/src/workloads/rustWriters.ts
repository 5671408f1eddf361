/**
 * Writers that append to lists with the requests of client-rust 0.4.0. That client's prewrites have neither
 * `min_commit_ts` nor `max_commit_ts`, and it cannot fall back to a two-phase commit. A prewrite reply without a commit
 * timestamp therefore fails the run.
 *
 * Reads at an explicit timestamp can make a store fall back to two phases for other clients. A reader sends such reads
 * constantly, to check that the store never falls back for this client.
 */
import type { KvError, Routing, TxnClientService } from "@reefkv/client"
import { makeSimTxnClient, type Rng } from "@reefkv/sim"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect, Result, type Scope } from "effect"
import type { TransactionRecord } from "../checkers/isolation.ts"
import type { Run } from "../Run.ts"
import { newTimestamp, send, settings, startForeignClient } from "./foreignClient.ts"
import type { Lists, Reading } from "./Lists.ts"

const { KvBatchRollback, KvCommit, KvPessimisticLock, KvPrewrite } = services.Tikv.methods
const writerPauseMs = 20
const readerPauseMs = 10
/** The TTL of locks. It is shorter than the real client's 3 s, so that some locks expire while their prewrites wait. */
const lockTtl = 300
const keysMax = 3
/** The shares of transactions that are pessimistic, that try a one-phase commit, and that check an absent key. */
const pessimistic = 0.3
const withOnePhase = 0.5
const withAbsentKey = 0.1

type Outcome = TransactionRecord["outcome"]

interface Commit {
  readonly startVersion: bigint
  /** 0n in an optimistic transaction. */
  readonly forUpdateTs: bigint
  /** The transaction's mutations. The first mutation has the primary key. */
  readonly mutations: ReadonlyArray<kvrpcpb.Mutation>
  readonly tryOnePc: boolean
}

const bytesOf = (text: string): Uint8Array => new TextEncoder().encode(text)

/** Creates ReefKV's own client for the reads, because it resolves the locks that a read encounters. */
const makeReader = ({ cluster }: Run): Effect.Effect<TxnClientService, KvError, Scope.Scope> => {
  const { clients: host, rpc, scheduler } = cluster
  return makeSimTxnClient({ host, scheduler, rpc, hostOf: (storeId) => cluster.storeOf(storeId)?.host }, settings)
}

const drawCommit = Effect.fnUntraced(function* (client: TxnClientService, lists: Lists, reading: Reading, rng: Rng) {
  const snapshot = client.snapshot()
  const mutations: Array<kvrpcpb.Mutation> = []
  const put = (key: string, value: string): void => {
    mutations.push(kvrpcpb.Mutation.create({ op: kvrpcpb.Op.Put, key: bytesOf(key), value: bytesOf(value) }))
  }
  for (const key of new Set(Array.from({ length: rng.between(1, keysMax) }, () => lists.someKey(rng)))) {
    reading.append({ put }, key, yield* reading.get(snapshot, key), lists.newValue(key))
  }
  const startVersion = yield* snapshot.timestamp
  const isPessimistic = rng.chance(pessimistic)
  // The Rust client sends CheckNotExists for a key that a transaction has inserted and then deleted.
  if (!isPessimistic && rng.chance(withAbsentKey))
    mutations.push(kvrpcpb.Mutation.create({ op: kvrpcpb.Op.CheckNotExists, key: bytesOf(`list-${startVersion}`) }))
  // Lock at the start timestamp, so that the lock request fails if the list has changed since it was read.
  const forUpdateTs = isPessimistic ? startVersion : 0n
  const tryOnePc = mutations.length === 1 && rng.chance(withOnePhase)
  return { startVersion, forUpdateTs, mutations, tryOnePc } satisfies Commit
})

/** Sends one request for each key, as the client does for large values. Returns undefined after a key error. */
const prewrite = Effect.fnUntraced(function* (run: Run, routing: Routing, commit: Commit) {
  const { forUpdateTs, mutations, startVersion, tryOnePc } = commit
  const [primaryLock, ...secondaries] = mutations.map(({ key }) => key) as [Uint8Array, ...Array<Uint8Array>]
  const shared = { startVersion, forUpdateTs, primaryLock, lockTtl }
  for (const { key } of forUpdateTs === 0n ? [] : mutations) {
    const lock = kvrpcpb.Mutation.create({ op: kvrpcpb.Op.PessimisticLock, key })
    const { errors } = yield* send(routing, KvPessimisticLock, key, { ...shared, mutations: [lock] })
    if (errors.length > 0) return undefined
  }
  const pessimisticActions = forUpdateTs === 0n ? [] : [kvrpcpb.PrewriteRequest_PessimisticAction.DO_PESSIMISTIC_CHECK]
  const fields = { ...shared, secondaries, pessimisticActions, tryOnePc, useAsyncCommit: true }
  const replies = yield* Effect.forEach(
    mutations,
    (mutation) => send(routing, KvPrewrite, mutation.key, { ...fields, mutations: [mutation] }),
    { concurrency: "unbounded" }
  )
  if (replies.some(({ errors }) => errors.length > 0)) return undefined
  const timestamps = replies.map(({ minCommitTs, onePcCommitTs }) => (tryOnePc ? onePcCommitTs : minCommitTs))
  if (timestamps.includes(0n)) run.world.fail(`a prewrite of ${startVersion} was answered without a commit timestamp`)
  return timestamps.sort((a, b) => Number(a - b)).at(-1)
})

const finish = Effect.fnUntraced(function* (run: Run, routing: Routing, commit: Commit) {
  const { mutations, startVersion, tryOnePc } = commit
  const commitVersion = yield* prewrite(run, routing, commit)
  if (commitVersion === undefined) {
    for (const { key } of mutations) {
      const { error } = yield* send(routing, KvBatchRollback, key, { startVersion, keys: [key] })
      if (error !== undefined) return "unknown"
    }
    if (run.options.hasLateRequests !== true) return "failed"
    // The refused prewrite may have been a repeat, sent after GC had removed the commit record of the first one.
    const safePoint = yield* routing.pd.gcSafePoint(routing.runner.nowMs() + settings.timeoutMs)
    return safePoint > startVersion ? "unknown" : "failed"
  }
  run.count(tryOnePc ? "rustOnePhase" : "rustAsyncCommits")
  // Ignore errors of the commit requests. The Rust client has already reported success, and only logs these errors.
  for (const { key } of tryOnePc ? [] : mutations)
    yield* Effect.result(send(routing, KvCommit, key, { startVersion, commitVersion, keys: [key] }))
  return "committed"
})

/**
 * Starts a client that commits transactions until `isOver` returns true. Returns a function that reports whether the
 * last transaction has ended.
 */
export const startRustWriter = (run: Run, lists: Lists, name: string, isOver: () => boolean): (() => boolean) => {
  const rng = run.world.rng(`older client ${name}`)
  const writes = Effect.fnUntraced(function* (routing: Routing) {
    const client = yield* makeReader(run)
    while (!isOver()) {
      yield* Effect.sleep(writerPauseMs)
      const reading = lists.begin(name)
      const drawn = yield* Effect.result(drawCommit(client, lists, reading, rng))
      const outcome: Outcome = Result.isFailure(drawn)
        ? "failed"
        : yield* Effect.orElseSucceed(finish(run, routing, drawn.success), () => "unknown" as const)
      reading.end(outcome)
    }
  })
  return startForeignClient(run, name, writes)
}

/**
 * Starts a client that reads with `snapshot({ timestamp })` until `isOver` returns true. Returns a function that
 * reports whether the last read has ended.
 */
export const startReaderOfThePast = (run: Run, lists: Lists, name: string, isOver: () => boolean): (() => boolean) => {
  const rng = run.world.rng(`older client ${name}`)
  const reads = Effect.fnUntraced(function* (routing: Routing) {
    const client = yield* makeReader(run)
    while (!isOver()) {
      yield* Effect.sleep(readerPauseMs)
      const reading = lists.begin(name)
      const read = Effect.flatMap(newTimestamp(routing), (timestamp) =>
        reading.get(client.snapshot({ timestamp, fromReplicas: rng.chance(0.3) }), lists.someKey(rng))
      )
      reading.end(Result.isSuccess(yield* Effect.result(read)) ? "committed" : "failed")
    }
  })
  return startForeignClient(run, name, reads)
}
