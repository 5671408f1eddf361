/** The commands `store`, `scheduler` and `node`: one process of a cluster each. */
import { type Adjustment, ConfigProblems, nodeKeys, schedulerKeys, storeKeys } from "@reefkv/config"
import { validateStoreConfig } from "@reefkv/core"
import { MemberServer } from "@reefkv/server"
import type { DashboardOptions } from "@reefkv/server/dashboard"
import { terminalLine } from "@reefkv/wire"
import { Console, Effect, FileSystem, Layer } from "effect"
import { configCommand } from "./command.ts"
import { expandHome } from "./expandHome.ts"
import { fileProblem } from "./fileProblem.ts"
import { keepMemoryTarget } from "./memoryTarget.ts"
import { nodeParts } from "./nodeParts.ts"
import { layerProcessLog } from "./processLog.ts"
import { memberProcess, SchedulerServer, type SchedulerValues, schedulerProcess } from "./schedulerProcess.ts"
import { obeyRules } from "./sectionRules.ts"
import { tellReach } from "./security.ts"
import { StoreServer, type StoreValues, storeProcess } from "./storeProcess.ts"

type Env = Readonly<Record<string, string | undefined>>

const logAdjustments = (adjustments: ReadonlyArray<Adjustment>) =>
  Effect.forEach(adjustments, ({ isWarning, text }) => (isWarning ? Effect.logWarning(text) : Effect.logInfo(text)))

const serveStore = Effect.fnUntraced(function* ({ security, server: { addr, statusAddr }, storage }: StoreValues) {
  const server = yield* StoreServer
  const status = server.statusAddress === undefined ? "" : `, status on ${server.statusAddress}`
  yield* Console.log(
    terminalLine(`store ${server.storeId} of cluster ${server.clusterId} listening on ${server.address}${status}`)
  )
  yield* tellReach(security, [addr, statusAddr])
  yield* keepMemoryTarget(storage.cacheBytes)
  yield* server.stopped
}, Effect.scoped)

/** One store. The process exits with an error if its disk or its Raft log fails. */
export const storeCommand = (env: Env) =>
  configCommand("store", "Run a store of a cluster", storeKeys, env, (values, adjustments) =>
    logAdjustments(adjustments).pipe(
      Effect.andThen(Effect.provide(serveStore(values), storeProcess(values))),
      Effect.provide(layerProcessLog(values.log))
    )
  )

const announceScheduler = (server: SchedulerServer["Service"], dashboardFiles: DashboardOptions["files"]) => {
  const lines = [`scheduler of cluster ${server.clusterId} listening on ${server.advertiseAddress}`]
  if (dashboardFiles !== undefined) lines.push(`dashboard at ${server.url}/dashboard/`)
  return Console.log(lines.map(terminalLine).join("\n"))
}

/** `dashboardFiles`: the page, which an app provides. */
export const schedulerCommand = (env: Env, dashboardFiles?: DashboardOptions["files"]) => {
  const announce = ({ security, server: { addr } }: SchedulerValues, server: SchedulerServer["Service"]) =>
    Effect.andThen(announceScheduler(server, dashboardFiles), tellReach(security, [addr]))
  const serveAlone = (values: SchedulerValues) =>
    Layer.launch(
      Layer.provide(
        Layer.effectDiscard(Effect.flatMap(SchedulerServer, (server) => announce(values, server))),
        schedulerProcess(values, dashboardFiles)
      )
    )
  const serveInGroup = (values: SchedulerValues) =>
    Effect.provide(
      Effect.flatMap(MemberServer, (server) => Effect.andThen(announce(values, server), server.failed)),
      memberProcess(values, dashboardFiles)
    )
  return configCommand("scheduler", "Run the scheduler of a cluster", schedulerKeys, env, (values, adjustments) =>
    Effect.gen(function* () {
      yield* logAdjustments(adjustments)
      return yield* values.server.initialCluster.length === 0 ? serveAlone(values) : serveInGroup(values)
    }).pipe(Effect.provide(layerProcessLog(values.log)))
  )
}

const entriesOf = Effect.fnUntraced(function* (directory: string) {
  const files = yield* FileSystem.FileSystem
  return yield* Effect.mapError(
    Effect.flatMap(files.exists(directory), (exists) => (exists ? files.readDirectory(directory) : Effect.succeed([]))),
    (error) => new ConfigProblems({ problems: [`node.data-dir: ${directory} cannot be read: ${fileProblem(error)}`] })
  )
})

/** The store stops first, while the scheduler still answers it. If one of the two fails, the process ends. */
export const nodeCommand = (env: Env, dashboardFiles?: DashboardOptions["files"]) =>
  configCommand(
    "node",
    "Run a store and a scheduler of a cluster: the same command on each machine",
    nodeKeys,
    env,
    (values, adjustments) =>
      Effect.gen(function* () {
        yield* logAdjustments(adjustments)
        const { member, store } = yield* nodeParts(values, yield* entriesOf(expandHome(values.node.dataDir)))
        // Before the scheduler writes anything.
        yield* obeyRules("raftstore", store.raftstore, validateStoreConfig)
        const runStore = Effect.provide(serveStore(store), storeProcess(store))
        if (member === undefined) return yield* runStore
        const runBoth = Effect.flatMap(MemberServer, (server) =>
          Effect.andThen(announceScheduler(server, dashboardFiles), Effect.raceFirst(runStore, server.failed))
        )
        yield* Effect.provide(runBoth, memberProcess(member, dashboardFiles))
      }).pipe(Effect.provide(layerProcessLog(values.log))),
    { "node.data-dir": "data", "node.host": "host", "node.peers": "peers" }
  )
