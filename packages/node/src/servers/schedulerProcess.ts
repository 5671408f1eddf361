/** The layers of one scheduler, from its configuration: engine, scheduler and server. */

import { expandHome } from "@reefkv/base"
import { Security } from "@reefkv/rpc"
import { layerNotices, validateSchedulerConfig } from "@reefkv/scheduler"
import type { DashboardOptions } from "@reefkv/server"
import {
  ConfigProblems,
  type MemberServerOptions,
  memberServerLayerInDirectory,
  SchedulerServer,
  type schedulerKeys,
  schedulerServerLayerInDirectory,
  type Values
} from "@reefkv/server"
import { Effect, Layer } from "effect"
import { makeLeaderBackup } from "../backup/leaderBackup.ts"
import { connectKeys } from "../dashboard/connectKeys.ts"
import { layerMachineTime } from "../runtime/machineTime.ts"
import { ownNameOnly } from "../security/rights.ts"
import { securityLayer } from "../security/security.ts"
import { parseAddress } from "../settings/address.ts"
import { parseInitialCluster } from "../settings/initialCluster.ts"
import { obeyRules } from "../settings/sectionRules.ts"
import { loadEngine } from "./engines.ts"
import { type Upgrade, upgradeScheduler, upgradingFirst } from "./upgrade.ts"

export type SchedulerValues = Values<typeof schedulerKeys>

/** The cache of a scheduler's engine. It is small because a scheduler has little data, and reads it at its start. */
const schedulerCacheBytes = 8 * 1024 ** 2

/** The services that a scheduler needs from its process, whether it runs alone or in a group. */
const servicesOf = ({ security, server }: SchedulerValues, isAlone = false) =>
  Layer.merge(layerMachineTime, securityLayer(security, server.advertiseAddr || server.addr, { isAlone })).pipe(
    Layer.provideMerge(layerNotices())
  )

/** Parses the setting `recovery.cluster-id`. Returns undefined for an empty text. */
export const parseClusterId = (text: string): Effect.Effect<bigint | undefined, ConfigProblems> => {
  if (text === "") return Effect.undefined
  return /^[1-9]\d*$/.test(text) && BigInt(text) < 2n ** 64n
    ? Effect.succeed(BigInt(text))
    : Effect.fail(
        new ConfigProblems({ problems: [`recovery.cluster-id: expected the id of a cluster, got "${text}"`] })
      )
}

/**
 * Makes the layer of a standalone scheduler. `dashboardFiles` are the static files of the dashboard, which the app
 * provides.
 */
export const schedulerProcess = (values: SchedulerValues, dashboardFiles?: DashboardOptions["files"]) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const { host, port } = yield* parseAddress("server.addr", values.server.addr)
      yield* obeyRules("schedule", values.schedule, validateSchedulerConfig)
      const clusterId = yield* parseClusterId(values.recovery.clusterId)
      const { gate, startBackup } = yield* makeLeaderBackup(values.backup, values.server.name)
      const engine = yield* loadEngine(values.storage.engine)
      const files = { directory: expandHome(values.storage.dataDir), cacheBytes: schedulerCacheBytes }
      return schedulerServerLayerInDirectory(
        {
          host,
          port,
          name: values.server.name,
          advertiseAddress: values.server.advertiseAddr === "" ? undefined : values.server.advertiseAddr,
          scheduler: { config: values.schedule, ...(clusterId === undefined ? {} : { clusterId, isRecovery: true }) },
          dashboard: { connectKeys, files: dashboardFiles },
          startBackup
        },
        upgradingFirst(engine, upgradeScheduler(files.directory)),
        files
      ).pipe(Layer.provide([servicesOf(values, true), gate]))
    })
  )

/**
 * Like `schedulerProcess`, but for a member of a scheduler group, where `server.initial-cluster` is set. If `node` is
 * given, the addresses are used as they are, because the node has already validated them. A node also gives the
 * `upgrade` of its whole directory.
 */
export const memberProcess = (
  values: SchedulerValues,
  dashboardFiles?: DashboardOptions["files"],
  node?: MemberServerOptions["node"],
  publicNames?: DashboardOptions["publicNames"],
  upgrade?: Upgrade
) =>
  Layer.unwrap(
    Effect.gen(function* () {
      const { host, port } = yield* parseAddress("server.addr", values.server.addr)
      const seatAt = (address: string) => ({ name: address, address })
      const seats =
        node === undefined
          ? yield* parseInitialCluster(values.server)
          : {
              seat: seatAt(values.server.advertiseAddr),
              initialMembers: values.server.initialCluster.map(seatAt),
              node
            }
      yield* obeyRules("schedule", values.schedule, validateSchedulerConfig)
      if (values.recovery.clusterId !== "") {
        const problem =
          "recovery.cluster-id: recover with one scheduler alone, and set server.initial-cluster afterwards"
        return yield* new ConfigProblems({ problems: [problem] })
      }
      const engine = yield* loadEngine(values.storage.engine)
      const files = { directory: expandHome(values.storage.dataDir), cacheBytes: schedulerCacheBytes }
      const { tls } = yield* Security
      const { caPath, rightsPath } = values.security
      const peers =
        tls === undefined || caPath === "" || rightsPath !== ""
          ? undefined
          : yield* Effect.mapError(
              ownNameOnly(tls),
              (text) => new ConfigProblems({ problems: [`security: ${text}`], mayPass: true })
            )
      const dashboard = { connectKeys, files: dashboardFiles, publicNames }
      const { gate, startBackup } = yield* makeLeaderBackup(values.backup, seats.seat.name)
      const { leaderLease } = values.server
      const options = { host, port, ...seats, config: values.schedule, leaderLease, dashboard, peers, startBackup }
      const upgrading = upgradingFirst(engine, upgrade ?? upgradeScheduler(files.directory))
      return Layer.provide(memberServerLayerInDirectory(options, upgrading, files), gate)
    })
  ).pipe(Layer.provide(servicesOf(values)))

export { SchedulerServer }
