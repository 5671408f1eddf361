/** The commands `store`, `scheduler` and `node`: one process of a cluster each. */

import type { DashboardOptions } from "@reefkv/server"
import { type Adjustment, MemberServer, nodeKeys, planOfMemory, schedulerKeys, storeKeys } from "@reefkv/server"
import { Memory, terminalLine } from "@reefkv/wire"
import { Console, Effect, Layer, type Scope } from "effect"
import { Command } from "effect/cli"
import { attendBackup } from "./backup/attendBackup.ts"
import { furtherStoreArgument, receiveFurtherStore, runFurtherStore, tellNodeOfServing } from "./node/furtherStores.ts"
import type { NodeValues } from "./node/nodeParts.ts"
import { startNodeWith } from "./node/startNode.ts"
import { CommonFlags } from "./runtime/helpText.ts"
import { keepMemoryTarget } from "./runtime/memoryTarget.ts"
import { layerProcessLog } from "./runtime/processLog.ts"
import { checkReach, tellReach } from "./security/reach.ts"
import { engineText, refuseUnusedDirectory } from "./servers/engines.ts"
import { memberProcess, SchedulerServer, type SchedulerValues, schedulerProcess } from "./servers/schedulerProcess.ts"
import { StoreServer, type StoreValues, storeProcess } from "./servers/storeProcess.ts"
import { explainingVanished, type Watch } from "./servers/vanishedDirectory.ts"
import { parseAddress } from "./settings/address.ts"
import { configCommand } from "./settings/command.ts"

type Env = Readonly<Record<string, string | undefined>>

const commonAliases = { "security.insecure": "insecure", "storage.memory": "memory" }

const layerLogWithEngine = (
  subject: string,
  { log, storage }: Pick<NodeValues | StoreValues, "log" | "storage">,
  directory: string
) =>
  Layer.unwrap(
    Effect.map(engineText(storage.engine, directory), (text) =>
      layerProcessLog({ ...log, firstLine: `the ${subject} starts with ${text}` })
    )
  )

const commonFlags = (...names: ReadonlyArray<string>) =>
  Command.annotate(CommonFlags, ["config", "engine", ...names, "security.insecure", "log.level"])

const logAdjustments = (adjustments: ReadonlyArray<Adjustment>) =>
  Effect.forEach(adjustments, ({ isWarning, text }) => (isWarning ? Effect.logWarning(text) : Effect.logInfo(text)))

const storeLine = ({ address, clusterId, statusAddress, storeId }: StoreServer["Service"]): string =>
  `store ${storeId} of cluster ${clusterId} listening on ${address}${statusAddress === undefined ? "" : `, status on ${statusAddress}`}`

const serveStore = Effect.fnUntraced(function* (
  { storage }: StoreValues,
  announce: Effect.Effect<void, never, Scope.Scope>
) {
  const server = yield* StoreServer
  yield* Console.log(terminalLine(storeLine(server)))
  yield* announce
  yield* keepMemoryTarget(storage.cacheBytes)
  yield* server.stopped
}, Effect.scoped)

/** The command `store`, which runs one store. The process exits with an error if its disk or its Raft log fails. */
export const storeCommand = (env: Env) =>
  configCommand(
    "store",
    "Run a store of a cluster",
    storeKeys,
    env,
    (values, adjustments, written) => {
      const { addr, advertiseAddr, statusAddr } = values.server
      const addresses = statusAddr === "" ? [addr] : [addr, statusAddr]
      const servers = [advertiseAddr || addr, ...values.pd.endpoints]
      const reach = tellReach(values.security, addresses)
      return parseAddress("server.addr", addr).pipe(
        Effect.andThen(statusAddr === "" ? Effect.void : parseAddress("server.status-addr", statusAddr)),
        Effect.andThen(
          refuseUnusedDirectory(
            values.storage.engine,
            written,
            "storage.data-dir",
            storeKeys.storage.dataDir.defaultText
          )
        ),
        Effect.andThen(checkReach(values.security, { addresses, servers, folders: [values.storage.dataDir] })),
        Effect.andThen(logAdjustments(adjustments)),
        Effect.andThen(
          explainingVanished(values.storage.dataDir, (watch) =>
            Effect.provide(serveStore(values, Effect.andThen(watch, reach)), storeProcess(values))
          )
        ),
        Effect.provide(layerLogWithEngine("store", values, values.storage.dataDir))
      )
    },
    commonAliases
  ).pipe(commonFlags("storage.data-dir", "server.addr", "server.status-addr", "pd.endpoints"))

/**
 * The internal command with which `reefkv node --stores` runs an additional store in a child process. It does not print
 * who can connect, because the node does that.
 */
export const furtherStoreCommand = Command.make(furtherStoreArgument, {}, () =>
  Effect.flatMap(receiveFurtherStore, ({ nodeAddress, tenure, values }) =>
    explainingVanished(values.storage.dataDir, (watch) =>
      Effect.provide(
        Effect.andThen(tellNodeOfServing, serveStore(values, watch)),
        storeProcess(values, nodeAddress, tenure)
      )
    ).pipe(Effect.provide(layerProcessLog(values.log)))
  )
)

const announceScheduler = (server: SchedulerServer["Service"], dashboardFiles: DashboardOptions["files"]) => {
  const lines = [`scheduler of cluster ${server.clusterId} listening on ${server.advertiseAddress}`]
  if (dashboardFiles !== undefined) lines.push(`dashboard at ${server.url}/dashboard/`)
  return Console.log(lines.map(terminalLine).join("\n"))
}

/** The command `scheduler`. `dashboardFiles` are the static files of the dashboard, which the app provides. */
export const schedulerCommand = (env: Env, dashboardFiles?: DashboardOptions["files"]) => {
  const announce = (values: SchedulerValues, server: SchedulerServer["Service"], watch: Watch) =>
    watch.pipe(
      Effect.andThen(attendBackup(values, server.advertiseAddress)),
      Effect.andThen(announceScheduler(server, dashboardFiles)),
      Effect.andThen(tellReach(values.security, [values.server.addr]))
    )
  const serveAlone = (values: SchedulerValues, watch: Watch) =>
    Layer.launch(
      Layer.provide(
        Layer.effectDiscard(Effect.flatMap(SchedulerServer, (server) => announce(values, server, watch))),
        schedulerProcess(values, dashboardFiles)
      )
    )
  const serveInGroup = (values: SchedulerValues, watch: Watch) =>
    Effect.provide(
      Effect.flatMap(MemberServer, (server) =>
        Effect.scoped(Effect.andThen(announce(values, server, watch), server.failed))
      ),
      memberProcess(values, dashboardFiles)
    )
  return configCommand(
    "scheduler",
    "Run the scheduler of a cluster",
    schedulerKeys,
    env,
    (values, adjustments, written) =>
      Effect.gen(function* () {
        const { addr, advertiseAddr, initialCluster } = values.server
        const servers = [advertiseAddr || addr, ...initialCluster]
        yield* parseAddress("server.addr", addr)
        yield* refuseUnusedDirectory(
          values.storage.engine,
          written,
          "storage.data-dir",
          schedulerKeys.storage.dataDir.defaultText
        )
        yield* checkReach(values.security, { addresses: [addr], servers, folders: [values.storage.dataDir] })
        yield* logAdjustments(adjustments)
        return yield* explainingVanished(values.storage.dataDir, (watch) =>
          Effect.gen(function* () {
            return yield* values.server.initialCluster.length === 0
              ? serveAlone(values, watch)
              : serveInGroup(values, watch)
          })
        )
      }).pipe(
        Effect.provideService(Memory, planOfMemory(values.storage.memory)),
        Effect.provide(layerProcessLog(values.log))
      ),
    commonAliases
  ).pipe(commonFlags("storage.data-dir", "server.addr", "schedule.max-replicas"))
}

/** The command `node`. The process exits if one of the node's stores or its scheduler fails. */
export const nodeCommand = (env: Env, dashboardFiles?: DashboardOptions["files"]) =>
  configCommand(
    "node",
    "Run one node of a cluster: a store and a scheduler. Each machine runs this command",
    nodeKeys,
    env,
    (values, adjustments, written) =>
      explainingVanished(
        values.node.dataDir,
        Effect.fnUntraced(function* (watch: Watch) {
          yield* refuseUnusedDirectory(
            values.storage.engine,
            written,
            "node.data-dir",
            nodeKeys.node.dataDir.defaultText
          )
          yield* logAdjustments(adjustments)
          const { address, clusterId, failed, listenAddress, store } = yield* startNodeWith(
            values,
            dashboardFiles,
            runFurtherStore
          )
          yield* watch
          const lines = [`node of cluster ${clusterId} listening on ${address}`, storeLine(store)]
          const scheme = values.security.certPath === "" ? "http" : "https"
          if (dashboardFiles !== undefined) lines.push(`dashboard at ${scheme}://${address}/dashboard/`)
          yield* Console.log(lines.map(terminalLine).join("\n"))
          yield* tellReach(values.security, [listenAddress])
          yield* keepMemoryTarget(values.storage.cacheBytes)
          return yield* failed
        }, Effect.scoped),
        ["scheduler", "store"]
      ).pipe(Effect.provide(layerLogWithEngine("node", values, values.node.dataDir))),
    {
      ...commonAliases,
      "node.data-dir": "data",
      "node.host": "host",
      "node.listen": "listen",
      "node.probe-addr": "probe-addr",
      "node.peers": "peers",
      "node.stores": "stores"
    }
  ).pipe(commonFlags("node.data-dir", "node.host", "node.peers"))
