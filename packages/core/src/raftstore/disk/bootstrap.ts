/**
 * Gives a new store its id, and the cluster its first region. The store can crash at any step: after a restart it continues
 * from the records on disk, and each step can be repeated.
 *
 *   1. no ident on disk ──▶ get a store id from the scheduler, write the ident with sync (after a crash in between: a new id)
 *   2. cluster not bootstrapped ──▶ write the first region's state and the bootstrap record in one synced batch
 *   3. ask the scheduler to bootstrap the cluster with this region; it accepts exactly one store
 *   4a. accepted ──▶ delete the bootstrap record, keep the region
 *   4b. another store was accepted ──▶ delete the region's state and the bootstrap record in one batch
 *   5. register the store with the scheduler (register.ts)
 *
 * After a crash at step 3 the scheduler answers `alreadyBootstrapped` in both cases. This store was accepted if the
 * scheduler's region with this id has the prepared peer.
 * Source: tinykv/tikv `node.rs` check_or_prepare_bootstrap_cluster.
 */
import {
  columnFamilies,
  type EngineError,
  type EngineService,
  type KeyRange,
  type RaftLogService,
  type ReadView,
  WriteBatch
} from "@reefkv/engine"
import { type ApiVersion, type ClusterId, metapb, type StoreId } from "@reefkv/wire"
import { Data, Effect, Schedule } from "effect"
import type { SchedulerClientService, SchedulerError } from "../contract/SchedulerClient.ts"
import { readEngine } from "./readEngine.ts"
import {
  deleteApplyState,
  deletePrepareBootstrap,
  initialApplyState,
  putApplyState,
  putPrepareBootstrap,
  putRegionState,
  putStoreIdent,
  readAllRegionStates,
  readPrepareBootstrap,
  readStoreIdent,
  regionStateKey,
  type StoreIdent
} from "./records.ts"

/** The data directory does not fit the scheduler or the configuration. The store must not start. */
export class BootstrapError extends Data.TaggedError("BootstrapError")<{
  readonly reason: "clusterMismatch" | "foreignData" | "otherApiVersion" | "missingFiles" | "olderScheduler"
  readonly message: string
}> {}

const initialEpoch: metapb.RegionEpoch = { confVer: 1, version: 1 }

const retryPauses = Schedule.min([Schedule.exponential("100 millis", 1.5), Schedule.spaced("3 seconds")])

/**
 * Retries until the scheduler answers, without a limit: a store may start before its scheduler. An error that the scheduler
 * answers is not retried.
 */
export const retryUnavailable = <A, R>(
  effect: Effect.Effect<A, SchedulerError, R>
): Effect.Effect<A, SchedulerError, R> =>
  Effect.retry(effect, {
    while: (error: SchedulerError) => error.reason === "unavailable",
    schedule: retryPauses
  })

const everything: KeyRange = { start: new Uint8Array(0), end: new Uint8Array(0) }
const holdsAnything = (view: ReadView): boolean =>
  columnFamilies.some((family) => {
    let found = false
    view.scan(family, { ...everything, limit: 1, keyOnly: true }, () => {
      found = true
    })
    return found
  })

/**
 * Fails if the directory has a Raft log but no ident. A store writes its ident before its log, so files must be
 * missing. Without this check the store would get a new id, and take over the votes of other peers from the old log.
 */
export const checkFilesBelongTogether = Effect.fnUntraced(function* (
  engine: EngineService,
  raftLog: RaftLogService
): Effect.fn.Return<void, EngineError | BootstrapError> {
  if (!(yield* readEngine(() => readStoreIdent(engine.latest) === undefined && raftLog.groups().length > 0))) return
  return yield* new BootstrapError({
    reason: "missingFiles",
    message:
      "the data directory has a Raft log, but the data that belongs to it is missing: put all files of the directory back, or start with an empty one"
  })
})

/**
 * Checks that the directory belongs to a store of this cluster and API version, or is empty. Returns the scheduler's
 * cluster id.
 */
export const checkIdent = Effect.fnUntraced(function* (
  known: StoreIdent | undefined,
  isEmpty: () => boolean,
  scheduler: SchedulerClientService,
  apiVersion: ApiVersion
): Effect.fn.Return<ClusterId, EngineError | SchedulerError | BootstrapError> {
  // A store's first write is its ident, so data without an ident is another program's.
  if (known === undefined && !(yield* readEngine(isEmpty))) {
    return yield* new BootstrapError({
      reason: "foreignData",
      message:
        "the data directory holds data that no store wrote, such as a scheduler's: give the store a directory of its own"
    })
  }
  yield* checkApiVersion(known, apiVersion)
  const clusterId = yield* retryUnavailable(scheduler.clusterId)
  if (known !== undefined && known.clusterId !== clusterId) {
    return yield* new BootstrapError({
      reason: "clusterMismatch",
      message: `the data directory belongs to cluster ${known.clusterId}, the scheduler to ${clusterId}: point the store at its own scheduler. If that one has lost its data, start it with an empty directory and --recovery.cluster-id ${known.clusterId}`
    })
  }
  return clusterId
})

/** Fails if the directory has a store of another API version than the given one. */
export const checkApiVersion = (
  known: StoreIdent | undefined,
  given: ApiVersion | undefined
): Effect.Effect<void, BootstrapError> => {
  if (known === undefined || given === undefined || known.apiVersion === given) return Effect.void
  const message = `the data directory was written with API version ${known.apiVersion} and would be misread as ${given}: set the version back, or give the store an empty directory`
  return Effect.fail(new BootstrapError({ reason: "otherApiVersion", message }))
}

/** Step 1. Fails if another program, another cluster's store or a store of another API version wrote the data directory. */
export const identify = Effect.fnUntraced(function* (
  engine: EngineService,
  scheduler: SchedulerClientService,
  apiVersion: ApiVersion
): Effect.fn.Return<StoreIdent, EngineError | SchedulerError | BootstrapError> {
  const known = yield* readEngine(() => readStoreIdent(engine.latest))
  const clusterId = yield* checkIdent(known, () => !holdsAnything(engine.latest), scheduler, apiVersion)
  if (known !== undefined) return known
  const storeId: StoreId = yield* retryUnavailable(scheduler.allocId)
  const ident = { clusterId, storeId, apiVersion }
  const batch = new WriteBatch()
  putStoreIdent(batch, ident)
  yield* engine.write(batch, { sync: true })
  return ident
})

/** Steps 2 to 4. Returns the cluster's first region if this store has bootstrapped the cluster, otherwise undefined. */
export const bootstrap = Effect.fnUntraced(function* (
  engine: EngineService,
  raftLog: RaftLogService,
  scheduler: SchedulerClientService,
  store: metapb.Store
): Effect.fn.Return<metapb.Region | undefined, EngineError | SchedulerError | BootstrapError> {
  let prepared = yield* readEngine(() => readPrepareBootstrap(engine.latest))
  if (prepared === undefined) {
    if (yield* retryUnavailable(scheduler.isBootstrapped)) return undefined
    if ((yield* readEngine(() => readAllRegionStates(engine.latest))).length > 0) {
      return yield* new BootstrapError({
        reason: "olderScheduler",
        message: `the store has regions, but the scheduler's data is from before the first of them: start the scheduler with an empty directory and --recovery.cluster-id ${yield* retryUnavailable(scheduler.clusterId)}`
      })
    }
    const regionId = yield* retryUnavailable(scheduler.allocId)
    const peerId = yield* retryUnavailable(scheduler.allocId)
    prepared = firstRegion(regionId, { id: peerId, storeId: store.id })
    yield* prepare(engine, prepared)
  }
  const accepted = yield* requestBootstrap(scheduler, store, prepared)
  yield* accepted ? keepPrepared(engine) : dropPrepared(engine, raftLog, prepared)
  return accepted ? prepared : undefined
})

/**
 * Adds the records of a new store to `batch`. Used by stores that agree on their ids and their first region without a
 * scheduler. All voters of `region` must start with the same data. Without `region`, the store gets its peer from the
 * leader later.
 */
export const putPreparedStore = (batch: WriteBatch, ident: StoreIdent, region: metapb.Region | undefined): void => {
  putStoreIdent(batch, ident)
  if (region === undefined) return
  putRegionState(batch, { kind: "Normal", region, removedPeerId: 0 })
  putApplyState(batch, region.id, initialApplyState)
}

const firstRegion = (id: number, peer: { readonly id: number; readonly storeId: StoreId }): metapb.Region =>
  metapb.Region.create({ id, regionEpoch: { ...initialEpoch }, peers: [metapb.Peer.create(peer)] })

const prepare = (engine: EngineService, region: metapb.Region): Effect.Effect<void, EngineError> => {
  const batch = new WriteBatch()
  putPrepareBootstrap(batch, region)
  putRegionState(batch, { kind: "Normal", region, removedPeerId: 0 })
  putApplyState(batch, region.id, initialApplyState)
  return engine.write(batch, { sync: true })
}

/**
 * Asks the scheduler to bootstrap the cluster with `region`. Returns true if `region` is now the cluster's first
 * region.
 */
const requestBootstrap = Effect.fnUntraced(function* (
  scheduler: SchedulerClientService,
  store: metapb.Store,
  region: metapb.Region
): Effect.fn.Return<boolean, SchedulerError> {
  const answer = yield* retryUnavailable(scheduler.bootstrap(store, region)).pipe(
    Effect.as("accepted" as const),
    Effect.catch((error: SchedulerError) =>
      error.reason === "alreadyBootstrapped" ? Effect.succeed("taken" as const) : Effect.fail(error)
    )
  )
  if (answer === "accepted") return true
  const known = yield* retryUnavailable(scheduler.getRegionById(region.id))
  return known?.region.peers.some((peer) => peer.id === region.peers[0]!.id) === true
})

const keepPrepared = (engine: EngineService): Effect.Effect<void, EngineError> => {
  const batch = new WriteBatch()
  deletePrepareBootstrap(batch)
  return engine.write(batch, { sync: true })
}

/** Deletes the prepared region, which never served a request. */
const dropPrepared = Effect.fnUntraced(function* (
  engine: EngineService,
  raftLog: RaftLogService,
  region: metapb.Region
): Effect.fn.Return<void, EngineError> {
  const batch = new WriteBatch()
  batch.delete("raft", regionStateKey(region.id))
  deleteApplyState(batch, region.id)
  deletePrepareBootstrap(batch)
  yield* engine.write(batch, { sync: true })
  yield* raftLog.destroy([region.id])
})
