/**
 * Runs the workload `append` together with imitations of older TiKV clients.
 *
 * Two readers do not know async commit. The first resolves locks with Cleanup, as TiKV's Python client does. The second
 * repeats CheckTxnStatus, as the Java and Rust clients do. Their reads are checked together with the reads of all other
 * clients.
 *
 * Two writers append to the same lists with the requests of the Rust client, while another reader keeps reading at
 * explicit timestamps.
 */
import type { KvError, Routing } from "@reefkv/client"
import { type kvrpcpb, physicalMsOf, services } from "@reefkv/wire"
import { Effect, Result } from "effect"
import type { Run } from "../Run.ts"
import type { Workload } from "../Workload.ts"
import { append, appending } from "./append.ts"
import { newTimestamp, send, startForeignClient } from "./foreignClient.ts"
import { runListClients } from "./ListClient.ts"
import type { Lists } from "./Lists.ts"
import { startReaderOfThePast, startRustWriter } from "./rustWriters.ts"
import { trouble } from "./trouble.ts"

const { KvCheckTxnStatus, KvCleanup, KvGet, KvResolveLock } = services.Tikv.methods
const pauseMs = 5
const lastReadMaxMs = 30_000

/**
 * Finds the outcome of the transaction that holds a lock. Returns the commit timestamp, 0n for a rollback, or undefined
 * if the reader must wait.
 */
type FindEnd = (routing: Routing, lock: kvrpcpb.LockInfo, ts: bigint) => Effect.Effect<bigint | undefined, KvError>

const readers: Readonly<Record<string, FindEnd>> = {
  // This reader does not wait until the lock expires, so it also races with the requests of running transactions.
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

/**
 * Starts a client that reads lists until `isOver` returns true. Returns a function that reports whether the last read
 * has ended.
 */
const startReader = (
  run: Run,
  lists: Lists,
  name: string,
  findEnd: FindEnd,
  isOver: () => boolean
): (() => boolean) => {
  const rng = run.world.rng(`older client ${name}`)
  const get = Effect.fnUntraced(function* (routing: Routing, key: Uint8Array) {
    for (;;) {
      yield* Effect.sleep(pauseMs)
      const version = yield* newTimestamp(routing)
      const { error, notFound, value } = yield* send(routing, KvGet, key, { key, version })
      if (error === undefined) return notFound ? undefined : value
      // Retry after an error other than a lock. The timestamp of a delayed read can fall below the GC safe point.
      if (error.locked === undefined) continue
      if (error.locked.useAsyncCommit) run.count(name)
      const commitVersion = yield* findEnd(routing, error.locked, version)
      if (commitVersion === undefined) continue
      yield* send(routing, KvResolveLock, key, { startVersion: error.locked.lockVersion, commitVersion })
    }
  })
  const reads = Effect.fnUntraced(function* (routing: Routing) {
    while (!isOver()) {
      const reading = lists.begin(name)
      const key = lists.someKey(rng)
      const result = yield* Effect.result(reading.get({ get: () => get(routing, new TextEncoder().encode(key)) }, key))
      reading.end(Result.isSuccess(result) ? "committed" : "failed")
    }
  })
  return startForeignClient(run, name, reads)
}

export const olderClients: Workload = {
  name: "older-clients",
  what: "the transactions of append, beside readers that do not know async commit and writers that cannot fall back",
  options: append.options,
  play: (run) => {
    const usual = appending(run)
    // Disable long keys, because transactions with long keys do not use async commit.
    runListClients(run, { ...usual, lists: () => ({ ...usual.lists(), hasLongKeys: false }) }, (acting, lists) => {
      let isOver = false
      const ends = Object.entries(readers).map(([name, findEnd]) =>
        startReader(run, lists, name, findEnd, () => isOver)
      )
      ends.push(
        startRustWriter(run, lists, "rust 1", () => isOver),
        startRustWriter(run, lists, "rust 2", () => isOver),
        startReaderOfThePast(run, lists, "past", () => isOver)
      )
      trouble(run, { acting, splitKey: lists.splitKey })
      isOver = true
      run.nemesis.calm()
      const waiting = () => (ends.every((hasEnded) => hasEnded()) ? undefined : "a client still waits")
      run.until("the older clients have ended", waiting, lastReadMaxMs)
    })
  }
}
