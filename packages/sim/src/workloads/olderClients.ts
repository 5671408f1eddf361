/**
 * The workload `append`, beside readers that do not know async commit. One resolves locks as TiKV's Python client does, with Cleanup.
 * The other repeats CheckTxnStatus, as the Java and Rust clients do. Their reads are checked with those of all other clients.
 */
import type { KvError, RegionReply, Routing, UnaryMethod } from "@reefkv/client/parts"
import { makeSimTxnRouting } from "@reefkv/sim-world/internal"
import type { CommandRequest } from "@reefkv/storage"
import { type kvrpcpb, physicalMsOf, services } from "@reefkv/wire"
import { Effect, Exit, Result } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { append, appending } from "./append.ts"
import { runListClients } from "./ListClient.ts"
import type { Lists } from "./Lists.ts"
import { trouble } from "./trouble.ts"

const { KvCheckTxnStatus, KvCleanup, KvGet, KvResolveLock } = services.Tikv.methods
const settings = { timeoutMs: 2_500, attemptTimeoutMs: 400 }
const pauseMs = 5
const lastReadMaxMs = 30_000

const send = <Request extends CommandRequest, Response extends Pick<RegionReply, "regionError">>(
  { runner }: Routing,
  method: UnaryMethod<Request, Response>,
  key: Uint8Array,
  fields: Partial<Request>
): Effect.Effect<Response, KvError> => {
  const answer = runner.run<RegionReply & { readonly value: Response }>(
    {
      name: method.name,
      key,
      before: false,
      write: false,
      resend: true,
      transport: {
        kind: "unary",
        send: (call, { context }, timeoutMs) =>
          Effect.map(call(method, method.request.create({ ...fields, context }), timeoutMs), (value) => ({
            regionError: value.regionError,
            value
          }))
      }
    },
    settings.timeoutMs
  )
  return Effect.map(answer, ({ reply }) => reply.value)
}

/** Returns the commit timestamp, 0n for a rollback, or undefined if the reader must wait. */
type FindEnd = (routing: Routing, lock: kvrpcpb.LockInfo, ts: bigint) => Effect.Effect<bigint | undefined, KvError>

const readers: Readonly<Record<string, FindEnd>> = {
  // It does not wait until the lock expires, so it also races with the requests of running transactions.
  cleanups: (routing, { lockVersion: startVersion, primaryLock: key }) =>
    Effect.map(send(routing, KvCleanup, key, { key, startVersion }), ({ commitVersion, error }) =>
      error === undefined ? commitVersion : undefined
    ),
  statusChecks: (routing, { lockTtl, lockVersion: lockTs, primaryLock: primaryKey }, currentTs) => {
    const rollbackIfNotExist = physicalMsOf(lockTs) + lockTtl < physicalMsOf(currentTs)
    return Effect.map(
      send(routing, KvCheckTxnStatus, primaryKey, { primaryKey, lockTs, currentTs, rollbackIfNotExist }),
      (status) => (status.error === undefined && status.lockTtl === 0 ? status.commitVersion : undefined)
    )
  }
}

/** Reads lists until `isOver`. Returns a function that is true when the last read has ended. */
const startReader = (
  run: Run,
  lists: Lists,
  name: string,
  findEnd: FindEnd,
  isOver: () => boolean
): (() => boolean) => {
  const { clients: host, rpc, scheduler, world } = run.cluster
  const rng = world.rng(`older client ${name}`)
  const get = Effect.fnUntraced(function* (routing: Routing, key: Uint8Array) {
    for (;;) {
      yield* Effect.sleep(pauseMs)
      const version = yield* routing.pd.timestamp(routing.runner.nowMs() + settings.timeoutMs)
      const { error, notFound, value } = yield* send(routing, KvGet, key, { key, version })
      if (error === undefined) return notFound ? undefined : value
      // A delayed read can fall below the safe point.
      if (error.locked === undefined) continue
      if (error.locked.useAsyncCommit) run.count(name)
      const commitVersion = yield* findEnd(routing, error.locked, version)
      if (commitVersion === undefined) continue
      yield* send(routing, KvResolveLock, key, { startVersion: error.locked.lockVersion, commitVersion })
    }
  })
  const reads = Effect.gen(function* () {
    const hostOf = (storeId: number) => run.cluster.storeOf(storeId)?.host
    const routing = yield* makeSimTxnRouting({ host, scheduler, rpc, hostOf }, settings)
    while (!isOver()) {
      const reading = lists.begin(name)
      const key = lists.someKey(rng)
      const result = yield* Effect.result(reading.get({ get: () => get(routing, new TextEncoder().encode(key)) }, key))
      reading.end(Result.isSuccess(result) ? "committed" : "failed")
    }
  })
  const fiber = host.fork(Effect.scoped(reads))
  fiber.addObserver((exit) => {
    if (Exit.isFailure(exit)) world.fail(`${name}: ${exit.cause}`)
  })
  return () => fiber.pollUnsafe() !== undefined
}

export const olderClients: Workload = {
  name: "older-clients",
  what: "the transactions of append, beside readers that resolve locks without knowing async commit",
  options: append.options,
  play: (run) => {
    const usual = appending(run)
    // Transactions with long keys do not use async commit.
    runListClients(run, { ...usual, lists: () => ({ ...usual.lists(), hasLongKeys: false }) }, (acting, lists) => {
      let isOver = false
      const ends = Object.entries(readers).map(([name, findEnd]) =>
        startReader(run, lists, name, findEnd, () => isOver)
      )
      trouble(run, { acting })
      isOver = true
      run.nemesis.calm()
      const waiting = () => (ends.every((hasEnded) => hasEnded()) ? undefined : "a reader still waits for a lock")
      run.until("the older clients have their values", waiting, lastReadMaxMs)
    })
  }
}
