/**
 * The safe points of the cluster, and of each keyspace whose `gc_management_type` is `keyspace_level`. Only a client
 * moves the safe points of such a keyspace, and the cluster's safe point does not apply there. Global barriers hold
 * back all safe points. Source: PD `pkg/gc/gc_state_manager.go`, redirectKeyspace.
 */

import { KEYSPACE_ID_MAX, type keyspacepb, type pdpb } from "@reefkv/wire"
import { Effect, Semaphore } from "effect"
import { later } from "../common/later.ts"
import { type SchedulerError, schedulerError } from "../common/SchedulerError.ts"
import type { OwnEtcd } from "../etcd/EtcdService.ts"
import { idOfKeyspace, nullKeyspaceId } from "../keyspaces/Keyspaces.ts"
import type { Command, CommandLog, Persisted } from "../records/persist.ts"
import type { Tso } from "../time/Tso.ts"
import { type GcStateService, makeGcState, type SharedGc } from "./GcState.ts"
import {
  clusterCommands,
  type GcRecords,
  type KeyspaceRecords,
  keyspaceCommands,
  noKeyspaceRecords
} from "./gcRecords.ts"
import { makeOldestStart } from "./oldestStart.ts"
import { makeSavedSafePoint } from "./savedSafePoint.ts"

/** The prefix of all etcd keys of a TiDB that runs in a keyspace. */
export const keyspacesEtcdPrefix = "/keyspaces/tidb/"
export const etcdPrefixOf = (keyspaceId: number): string =>
  keyspaceId === nullKeyspaceId ? "" : `${keyspacesEtcdPrefix}${keyspaceId}`

const hasOwnGc = ({ config }: keyspacepb.KeyspaceMeta): boolean => config.get("gc_management_type") === "keyspace_level"

export interface Scopes {
  readonly cluster: GcStateService
  /** All GC states by keyspace id. The cluster's state has the key `nullKeyspaceId`. */
  readonly all: ReadonlyMap<number, GcStateService>
  /** Returns the keyspace's GC state, or the cluster's state if the keyspace has no state of its own. */
  of(keyspaceId: number | undefined): GcStateService
  /**
   * Returns the GC state whose safe points a client may move. Fails for a keyspace that has no state of its own,
   * because moving the cluster's safe point would delete versions that other keyspaces still read.
   */
  toMove(keyspaceId: number | undefined): Effect.Effect<GcStateService, SchedulerError>
  /** Runs `effect` while no safe point moves. */
  withoutMoves<A, E>(effect: Effect.Effect<A, E>): Effect.Effect<A, E>
  safePoints(): Array<pdpb.KeyspaceSafePoint>
  /** Writes `command`, which creates the keyspace, together with the keyspace's safe points. */
  create(keyspace: keyspacepb.KeyspaceMeta, command: Command): Effect.Effect<void, SchedulerError>
}

export const makeScopes = Effect.fnUntraced(function* (parts: {
  readonly log: CommandLog
  readonly tso: Tso
  readonly etcd: OwnEtcd
  readonly persisted: Persisted
  readonly records: GcRecords
  readonly keyspaces: ReadonlyArray<keyspacepb.KeyspaceMeta>
}): Effect.fn.Return<Scopes> {
  const { etcd, log, persisted, records, tso } = parts
  const all = new Map<number, GcStateService>()
  const shared: SharedGc = {
    log,
    tso,
    changing: Semaphore.makeUnsafe(1),
    globalBarriers: new Map(persisted.gcHolds["global-barrier"].map((hold) => [hold.id, hold])),
    highestTxnSafePoint: () => [...all.values()].reduce((ts, one) => later(one.txnSafePoint(), ts), 0n)
  }
  const add = (keyspaceId: number, from: KeyspaceRecords | Persisted): GcStateService => {
    const isCluster = keyspaceId === nullKeyspaceId
    const commands = isCluster ? clusterCommands : keyspaceCommands(keyspaceId)
    const prefix = etcdPrefixOf(keyspaceId)
    const saved = makeSavedSafePoint(etcd, prefix, commands)
    const state = makeGcState(shared, { isCluster, commands, from, oldestStart: makeOldestStart(etcd, prefix), saved })
    all.set(keyspaceId, state)
    return state
  }
  const firstCommands = (keyspaceId: number, { gcSafePoint, txnSafePoint }: KeyspaceRecords) => {
    const commands = keyspaceCommands(keyspaceId)
    return [commands.gcSafePoint(gcSafePoint), commands.txnSafePoint(txnSafePoint)]
  }

  const cluster = add(nullKeyspaceId, persisted)
  for (const keyspaceId of parts.keyspaces.filter(hasOwnGc).map(idOfKeyspace)) {
    // A keyspace without saved safe points starts with the cluster's, because an earlier release has deleted its
    // versions up to the cluster's safe point.
    const inherited = {
      ...noKeyspaceRecords(),
      gcSafePoint: persisted.gcSafePoint,
      txnSafePoint: persisted.txnSafePoint
    }
    add(keyspaceId, records.keyspaces.get(keyspaceId) ?? inherited)
    if (records.keyspaces.has(keyspaceId)) continue
    // Only log a failed write, so that a scheduler with a full disk still starts. That is safe, because the cluster's
    // safe point cannot move while the disk is full.
    yield* Effect.catch(log.write(firstCommands(keyspaceId, inherited), { sync: true }), ({ message }) =>
      Effect.logWarning(`the safe points of keyspace ${keyspaceId} could not be saved: ${message}`)
    )
  }
  for (const state of all.values()) yield* state.repairSaved

  return {
    cluster,
    all,
    of: (keyspaceId = nullKeyspaceId) => all.get(keyspaceId) ?? cluster,
    toMove: (keyspaceId = nullKeyspaceId) =>
      Effect.suspend(() => {
        // PD treats every id above `KEYSPACE_ID_MAX` as "no keyspace".
        const state = keyspaceId > KEYSPACE_ID_MAX ? cluster : all.get(keyspaceId)
        if (state !== undefined) return Effect.succeed(state)
        const message = `keyspace ${keyspaceId} has no safe points of its own: advance those of the whole cluster, without a keyspace`
        return Effect.fail(schedulerError("refused", message))
      }),
    withoutMoves: (effect) => shared.changing.withPermit(effect),
    safePoints: () => Array.from(all, ([keyspaceId, state]) => ({ keyspaceId, ts: state.gcSafePoint() })),
    create: Effect.fnUntraced(function* (keyspace, command) {
      const keyspaceId = idOfKeyspace(keyspace)
      const first = noKeyspaceRecords()
      yield* log.write([command, ...(hasOwnGc(keyspace) ? firstCommands(keyspaceId, first) : [])], { sync: true })
      if (hasOwnGc(keyspace)) add(keyspaceId, first)
    }, Effect.uninterruptible)
  }
})
