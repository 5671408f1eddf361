/** The commands `store` and `scheduler`: one process of a cluster each. */
import { type Adjustment, schedulerKeys, storeKeys } from "@reefkv/config"
import { MemberServer } from "@reefkv/server"
import type { DashboardOptions } from "@reefkv/server/dashboard"
import { terminalLine } from "@reefkv/wire"
import { Console, Effect, Layer } from "effect"
import { configCommand } from "./command.ts"
import { keepMemoryTarget } from "./memoryTarget.ts"
import { layerProcessLog } from "./processLog.ts"
import { memberProcess, SchedulerServer, type SchedulerValues, schedulerProcess } from "./schedulerProcess.ts"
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

/** `dashboardFiles`: the page, which an app provides. */
export const schedulerCommand = (env: Env, dashboardFiles?: DashboardOptions["files"]) => {
  const announce = ({ security, server: { addr } }: SchedulerValues, server: SchedulerServer["Service"]) => {
    const lines = [`scheduler of cluster ${server.clusterId} listening on ${server.advertiseAddress}`]
    if (dashboardFiles !== undefined) lines.push(`dashboard at ${server.url}/dashboard/`)
    return Effect.andThen(Console.log(lines.map(terminalLine).join("\n")), tellReach(security, [addr]))
  }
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
