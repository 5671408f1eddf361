/**
 * core's SchedulerClient over a connection to PD's leader. Each method is one call of the PD port. Region heartbeats and
 * operator steps share one stream.
 */
import type { SchedulerClientService } from "@reefkv/core"
import type { PdConnection } from "@reefkv/rpc"
import type { Notice } from "@reefkv/scheduler"
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import { composeTimestamp, pdpb, services } from "@reefkv/wire"
import { Clock, Effect, type Scope } from "effect"
import { PortAccess } from "../../access/PortAccess.ts"
import { makeHeartbeatStream } from "./HeartbeatStream.ts"
import { makeSchedulerCalls } from "./SchedulerCalls.ts"

const methods = services.PD.methods

const detourNotice = (leaderAddress: string): Notice => ({
  kind: "unreachable",
  text: `the store reaches the scheduler leader (${leaderAddress}) only through another scheduler`,
  advice: "Check firewalls, routes, certificates and the advertised addresses."
})

export const schedulerClientOver = Effect.fnUntraced(function* (
  connection: PdConnection
): Effect.fn.Return<SchedulerClientService, never, Scope.Scope> {
  const { call, leader, whyUnanswered } = makeSchedulerCalls(connection)
  const heartbeats = yield* makeHeartbeatStream(connection)
  /**
   * The last rejection of a heartbeat that was logged. Each message is logged only once, because a removed store keeps
   * running and all its heartbeats are rejected.
   */
  let toldRefusal = ""
  const noteRefusal = ({ reason, message }: SchedulerError): Effect.Effect<void> => {
    if (reason !== "refused" || message === toldRefusal) return Effect.void
    toldRefusal = message
    return Effect.logWarning(`the scheduler refuses this store's heartbeats: ${message}`)
  }
  const { clients } = yield* PortAccess
  const clock = yield* Clock.Clock
  const monotonicMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  /**
   * Adds a notice to the heartbeat if this store reaches the scheduler leader only through a follower. The leader
   * cannot notice that itself, because a forwarded heartbeat looks like any other.
   */
  const withDetour = (stats: pdpb.StoreStats): pdpb.StoreStats => {
    const hiddenAddress = connection.current()?.hiddenAddress
    const { health } = stats
    if (hiddenAddress === undefined || health === undefined) return stats
    return { ...stats, health: { ...health, notices: [detourNotice(hiddenAddress), ...health.notices] } }
  }
  const withLeader = (reply: pdpb.GetRegionResponse) =>
    reply.region === undefined ? undefined : { region: reply.region, leader: reply.leader }

  return {
    clusterId: Effect.suspend(() => {
      const known = connection.clusterId()
      return known === undefined ? Effect.map(leader, ({ clusterId }) => clusterId) : Effect.succeed(known)
    }),
    whyUnanswered,
    isBootstrapped: Effect.map(
      call(methods.IsBootstrapped, (header) => ({ header, asksToServe: false })),
      (reply) => reply.bootstrapped
    ),
    servesDual: Effect.map(
      call(methods.IsBootstrapped, (header) => ({ header, asksToServe: false })),
      (reply) => reply.servesDual
    ),
    askToServe: Effect.map(
      call(methods.IsBootstrapped, (header) => ({ header, asksToServe: true })),
      (reply) => reply.withheldBecause || undefined
    ),
    bootstrap: (store, region) =>
      Effect.asVoid(call(methods.Bootstrap, (header) => ({ header, store, region }), { repeatable: false })),
    allocId: Effect.map(
      call(methods.AllocID, (header) => ({ header, count: 1 })),
      (reply) => reply.id
    ),
    // Tso is a stream, but a store needs so few timestamps that it makes one call for each. A new region leader
    // relies on one to be above all earlier reads, which the lease of a paused scheduler would not ensure.
    timestamp: Effect.flatMap(
      call(methods.Tso, (header) => ({ header, count: 1, dcLocation: "", needsQuorum: true })),
      ({ timestamp }) =>
        timestamp === undefined
          ? Effect.fail(schedulerError("unavailable", "the scheduler answered Tso without a timestamp"))
          : Effect.succeed(composeTimestamp(timestamp.physical, timestamp.logical))
    ),
    gcSafePoint: Effect.map(
      call(methods.GetGCSafePoint, (header) => ({ header })),
      ({ safePoint }) => safePoint
    ),
    backupRecord: (name) =>
      Effect.map(
        call(methods.UpdateBackupState, (header) =>
          pdpb.UpdateBackupStateRequest.create({ header, listPrefixes: [name] })
        ),
        ({ records }) => records.find((record) => record.name === name)?.text
      ),
    // PutStore may be slow: the scheduler may hold the response until another store counts as disconnected.
    putStore: (store) => Effect.asVoid(call(methods.PutStore, (header) => ({ header, store }), { mayWait: true })),
    reportResolved: (storeId, minResolvedTs, gc) =>
      Effect.map(
        call(methods.ReportMinResolvedTS, (header) => ({ header, storeId, minResolvedTs, gc })),
        (reply) => reply.gc
      ),
    getStore: (storeId) =>
      Effect.flatMap(
        call(methods.GetStore, (header) => ({ header, storeId })),
        ({ store }) =>
          store === undefined
            ? Effect.fail(schedulerError("unavailable", `the scheduler answered without store ${storeId}`))
            : Effect.succeed(store)
      ),
    lastStats: (storeId) =>
      Effect.map(
        call(methods.GetStore, (header) => ({ header, storeId })),
        ({ stats }) => stats
      ),
    getAllStores: Effect.map(
      call(methods.GetAllStores, (header) => ({ header, excludeTombstoneStores: false })),
      (reply) => reply.stores
    ),
    storeHeartbeat: (stats) =>
      call(methods.StoreHeartbeat, (header) =>
        pdpb.StoreHeartbeatRequest.create({ header, stats: withDetour(stats) })
      ).pipe(
        Effect.tap(({ tokenTimeMs }) => Effect.sync(() => clients?.time.onSchedulerTime(tokenTimeMs, monotonicMs))),
        Effect.tapError(noteRefusal)
      ),
    regionHeartbeat: heartbeats.send,
    onNewLeader: heartbeats.onReopened,
    // The stream belongs to this process, and the scheduler takes the store id from the heartbeats, so the argument is
    // not needed.
    operatorSteps: () => heartbeats.steps,
    askBatchSplit: (region, count) =>
      Effect.map(
        call(methods.AskBatchSplit, (header) => ({
          header,
          region,
          splitCount: count,
          reason: pdpb.SplitReason.SIZE
        })),
        (reply) => reply.ids
      ),
    reportBatchSplit: (regions) =>
      Effect.asVoid(call(methods.ReportBatchSplit, (header) => ({ header, regions: [...regions] }))),
    getRegionById: (regionId) =>
      Effect.map(
        call(methods.GetRegionByID, (header) => ({ header, regionId, needBuckets: false })),
        withLeader
      ),
    getRegion: (key) =>
      Effect.map(
        call(methods.GetRegion, (header) => ({ header, regionKey: key, needBuckets: false })),
        withLeader
      )
  }
})
