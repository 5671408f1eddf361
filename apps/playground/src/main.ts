/**
 * `bun start`: a whole cluster to try out. Starts a scheduler and stores on loopback addresses, loads a data set while
 * regions split and move, reads every key back, prints a report, and runs until it is stopped. On a terminal it shows the cluster
 * as a live table.
 */

import { dashboardFiles } from "@reefkv/app-dashboard/assets"
import { expandHome } from "@reefkv/base"
import { layerClient, RawClient, readApiVersion } from "@reefkv/client"
import {
  dataVariables,
  encodingFlag,
  engineFlag,
  engineText,
  fileProblem,
  loadEngine,
  readSharedConfig,
  refuseVariables,
  runProcess,
  StartError,
  securityVariables,
  sharedConfigFlag,
  startLocalCluster,
  textFlag
} from "@reefkv/node"
import {
  ConfigProblems,
  changeOf,
  type EventLine,
  makeFirstReport,
  schedulerEventLine,
  storeEventLine
} from "@reefkv/server"
import { counted } from "@reefkv/wire"
import { Clock, Effect, FileSystem, Option } from "effect"
import { Command, Flag } from "effect/cli"
import {
  apiVersions,
  type ClusterOptions,
  playgroundSchedulerSettings,
  playgroundSettings,
  regionSettings
} from "./Cluster.ts"
import { type DataSet, loadDataSet } from "./dataset.ts"
import { watchCluster } from "./live/ClusterWatch.ts"
import { load, readBack } from "./load.ts"
import { startProcesses } from "./processes.ts"
import { awaitReplicas, loadLines, placementLines, settle } from "./report.ts"
import { makeLiveTerminal, makePlainTerminal, showCursor, type Terminal } from "./terminal.ts"
import { tlsLines, withClientOf } from "./tls.ts"
import { runTransfers } from "./transfers.ts"

const storesMax = 16
const replicasMax = 3
const regionSizeMin = 1024
const portMax = 65_535
/** In the output of a process. */
const routineLogLine = /Z (DEBUG|INFO) /

const levels = ["debug", "info", "warning", "error"] as const

const flags = {
  config: sharedConfigFlag,
  stores: Flag.Int("stores").pipe(Flag.withDescription("The number of stores"), Flag.withDefault(3)),
  schedulers: Flag.Literals("schedulers", ["1", "3", "5"]).pipe(
    Flag.withDescription(
      "The number of schedulers. Several schedulers form a group, and use --port and the next ports"
    ),
    Flag.withDefault("1"),
    Flag.map(Number)
  ),
  engine: engineFlag(". The default is sqlite").pipe(Flag.optional),
  data: textFlag("data").pipe(
    Flag.withDescription("The data directory. The default is a temporary directory, which is deleted at the end"),
    Flag.map(expandHome),
    Flag.optional
  ),
  load: textFlag("load").pipe(
    Flag.withDescription(
      "The data to load: cities, none, or a file whose lines have a key, a tab and a value. Quotes are kept unless a spreadsheet has clearly added them: around a key, or around doubled quotes, a tab or a line break. The default is cities, or none with API version v1"
    ),
    Flag.optional
  ),
  encoding: encodingFlag.pipe(
    Flag.withDescription("The encoding of the file of --load, such as utf-16le or windows-1252. The default is utf-8")
  ),
  port: Flag.Int("port").pipe(
    Flag.withDescription("The scheduler's port, to which clients connect. 0 chooses a free port"),
    Flag.withDefault(2379)
  ),
  regionSize: Flag.Int("region-size").pipe(
    Flag.withDescription("The approximate size of a region in bytes. The default is 1048576"),
    Flag.optional
  ),
  apiVersion: Flag.Literals("api-version", apiVersions).pipe(
    Flag.withDescription(
      "dual serves transactions and raw keys with TTLs. v1, v1ttl and v2 are TiKV's API versions. auto uses the version of existing data, or dual for new data. The default is auto"
    ),
    Flag.optional
  ),
  tls: textFlag("tls").pipe(
    Flag.withDescription("Use TLS with the certificates in this folder. They are created if they do not exist"),
    Flag.map(expandHome),
    Flag.optional
  ),
  processes: Flag.Boolean("processes").pipe(
    Flag.withDescription("Run the scheduler and each store as a process of its own"),
    Flag.withDefault(false)
  ),
  events: Flag.Boolean("events").pipe(
    Flag.withDescription("Print events as lines, instead of the live table"),
    Flag.withDefault(false)
  ),
  logLevel: Flag.Literals("log.level", levels).pipe(
    Flag.withDescription(
      "The lowest level of the events that are printed as lines. debug shows each step of a split, and implies --events. The default is info"
    ),
    Flag.optional
  ),
  quiet: Flag.Boolean("quiet").pipe(
    Flag.withDescription("Print neither events nor the live table"),
    Flag.withDefault(false)
  ),
  exit: Flag.Boolean("exit").pipe(
    Flag.withDescription("Exit after the data is loaded and the report is printed"),
    Flag.withDefault(false)
  )
}

const playground = Command.make("playground", flags, (input) =>
  Effect.scoped(
    Effect.gen(function* () {
      const problems = problemsOf(input)
      if (problems.length > 0) return yield* new ConfigProblems({ problems })
      yield* refuseVariables(securityVariables, "the playground takes its certificates from --tls")
      yield* refuseVariables(dataVariables, "the playground takes its directory from --data")
      // Read the user's files before anything starts, so that an error in them shows first.
      const { settings, values } = yield* readSharedConfig({
        path: input.config,
        flags: {
          "storage.engine": Option.getOrUndefined(input.engine),
          "storage.api-version": Option.getOrUndefined(input.apiVersion),
          "log.level": Option.getOrUndefined(input.logLevel),
          ...Option.getOrUndefined(Option.map(input.regionSize, regionSettings))
        },
        aboutTls: "--tls gives certificates to the whole cluster",
        isOneProcess: !input.processes
      })
      const { engine } = values.storage
      if (!(yield* loadEngine(engine)).durable && Option.isSome(input.data)) {
        const problem = `--data would be ignored, because the engine ${engine} keeps no files. Leave it out, or choose another engine`
        return yield* new ConfigProblems({ problems: [problem] })
      }
      const named = Option.getOrUndefined(input.load)
      const ownData =
        named === undefined || ["cities", "none"].includes(named)
          ? undefined
          : yield* loadDataSet(named, input.encoding)
      const terminal = yield* openTerminal({ ...input, events: input.events || values.log.level === "debug" })
      const directory = yield* dataDirectory(input.data)
      if (!input.quiet)
        terminal.line(`starting ${counted(input.stores, "store")} with ${yield* engineText(engine, directory)}`)
      // A stopping store transfers each of its leaders, which is of no interest when all stores stop.
      let isStopping = false
      const line = (text: string) => {
        if (!input.quiet && !terminal.isLive) terminal.line(text)
      }
      const event = ({ level, text }: EventLine) => {
        if (levels.indexOf(level) >= levels.indexOf(isStopping ? "error" : values.log.level)) line(text)
      }
      const onStop = Effect.sync(() => {
        isStopping = true
        line("stopping the cluster")
      })
      const isFirstReport = makeFirstReport()
      const options: ClusterOptions = {
        stores: input.stores,
        schedulers: input.schedulers,
        engine,
        directory,
        settings,
        port: input.port,
        tls: Option.getOrUndefined(input.tls),
        onStoreEvent: (one) => {
          if (isFirstReport(changeOf(one))) event(storeEventLine(one))
        },
        onSchedulerEvent: (one) => event(schedulerEventLine(one)),
        onLine: (text) => {
          if (!isStopping || !routineLogLine.test(text)) line(text)
        },
        onStopped: (message) => terminal.line(`error: ${message}`)
      }
      const cluster = yield* input.processes
        ? startProcesses(options)
        : startLocalCluster({
            ...options,
            dashboardFiles,
            schedulerFlags: playgroundSchedulerSettings(options),
            storeFlags: playgroundSettings(options)
          })
      if (terminal.isLive) yield* Effect.forkScoped(watchCluster(cluster.endpoints, terminal.show))
      const scheme = Option.isSome(input.tls) ? "https" : "http"
      const url = `${scheme}://${cluster.schedulerAddress}`
      if (!input.exit) terminal.hints([`dashboard: ${url}/dashboard/`, ...(terminal.isLive ? [startingHint] : [])])
      yield* Effect.gen(function* () {
        const first = firstWrite(terminal)
        // In one process, starting the other stores at the same time would delay the first write. With an existing data
        // directory they are needed for it, because a write needs a majority of the replicas.
        const together = input.processes || Option.isSome(input.data)
        yield* Effect.all([first, cluster.startRest], { concurrency: together ? 2 : 1, discard: true })
        const version = yield* readApiVersion({ endpoints: cluster.endpoints })
        const dataSet = named ?? defaultDataSet(version)
        const replicas = Math.min(replicasMax, input.stores)
        const client = yield* RawClient
        // A replica that misses the first splits needs a snapshot of every region.
        if (dataSet !== "none") yield* awaitReplicas(client, replicas)
        // The collections come first: they take a moment, and the load of the cities takes much longer.
        if (dataSet === "cities" && !input.exit && (version === "V2" || version === "DUAL")) {
          // Loading the library at the start would delay the first write.
          const { addCollections } = yield* Effect.promise(() => import("./collections.ts"))
          yield* addCollections(terminal.line)
        }
        if (dataSet !== "none")
          yield* loadAndReport(ownData ?? (yield* loadDataSet(dataSet, input.encoding)), replicas, terminal)
        if (input.exit) return
        if (!(yield* awaitReplicas(client, replicas))) terminal.line("note: some replicas are still on their way")
        // From here on, every command of the README works.
        if (terminal.isLive) terminal.hints(liveHints(cluster.endpoints.join(), url))
        else {
          for (const line of [...usageLines(cluster.endpoints.join(), url), ...tlsLines(input.tls)]) terminal.line(line)
        }
        // A cluster for other data stays without accounts: a restore needs an empty one.
        if (version === "V2" || (version === "DUAL" && dataSet === "cities"))
          yield* Effect.ignore(runTransfers(url, version))
      }).pipe(
        Effect.provide(layerClient({ endpoints: cluster.endpoints })),
        Effect.andThen(input.exit ? Effect.void : Effect.never),
        Effect.onInterrupt(() => onStop)
      )
      // With --exit, the report is the end of the output.
      isStopping = true
    }).pipe(withClientOf(input.tls))
  )
).pipe(Command.withDescription("Run a whole ReefKV cluster on this machine"))

/** A live picture needs a terminal with colours, and a person who did not ask for lines. */
const openTerminal = (input: { readonly events: boolean; readonly quiet: boolean }) => {
  const out = process.stdout
  const { NO_COLOR = "", TERM } = process.env
  if (!out.isTTY || NO_COLOR !== "" || TERM === "dumb" || input.events || input.quiet) {
    return Effect.succeed(makePlainTerminal(out))
  }
  return Effect.acquireRelease(
    Effect.sync(() => makeLiveTerminal(out, () => performance.now())),
    () => Effect.sync(() => out.write(showCursor))
  )
}

/** One message for each number that is out of range. */
const problemsOf = (input: {
  readonly stores: number
  readonly schedulers: number
  readonly regionSize: Option.Option<number>
  readonly port: number
}) => [
  ...outside("--stores", input.stores, 1, storesMax),
  ...outside(
    "--region-size",
    Option.getOrElse(input.regionSize, () => regionSizeMin),
    regionSizeMin,
    Number.MAX_SAFE_INTEGER
  ),
  ...outside("--port", input.port, 0, portMax + 1 - input.schedulers)
]
const outside = (flag: string, value: number, from: number, to: number): ReadonlyArray<string> =>
  value >= from && value <= to
    ? []
    : [`${flag}: expected ${to === Number.MAX_SAFE_INTEGER ? `at least ${from}` : `${from} to ${to}`}, got ${value}`]

/** The given directory, created if absent; without one a temporary directory, which is deleted with the scope. */
const dataDirectory = Effect.fnUntraced(function* (given: Option.Option<string>) {
  const files = yield* FileSystem.FileSystem
  const made = Option.match(given, {
    onNone: () => files.makeTempDirectoryScoped({ prefix: "reefkv-playground-" }),
    onSome: (path) => Effect.as(files.makeDirectory(path, { recursive: true }), path)
  })
  return yield* Effect.mapError(
    made,
    (error) =>
      new StartError({
        message: `--data: ${Option.getOrElse(given, () => "a temporary directory")} cannot be used: ${fileProblem(error)}`
      })
  )
})

/**
 * With API version v1 raw keys and transactions share regions. A region that is split at a raw key has a bound that
 * transactional clients cannot decode, and they need v1, so the playground leaves no raw keys there unless asked.
 */
const defaultDataSet = (version: string | undefined): string => (version === "V1" ? "none" : "cities")

/** Deletes its key again, for the reason above. */
const firstWrite = Effect.fnUntraced(function* (terminal: Terminal) {
  const client = yield* RawClient
  yield* client.put("playground/started", String(yield* Clock.currentTimeMillis))
  terminal.line(`first write accepted ${Math.round(performance.now())} ms after the process started`)
  yield* client.delete("playground/started")
})

const loadAndReport = Effect.fnUntraced(function* (data: DataSet, replicas: number, terminal: Terminal) {
  const client = yield* RawClient
  terminal.line(`loading ${counted(data.pairs.length, "key")} of ${data.name}`)
  for (const note of data.notes ?? []) terminal.line(`note: ${note}`)
  const loaded = yield* load(client, data, terminal)
  const placement = yield* settle(client, replicas)
  const back = yield* readBack(client, data, terminal)
  // The live table shows the placement already.
  const report = terminal.isLive ? [] : ["", ...placementLines(placement)]
  for (const line of [...report, ...loadLines(loaded, back)]) terminal.line(line)
  if (back.missing + back.different > 0) {
    return yield* new StartError({
      message: `${counted(back.missing, "key is", "keys are")} missing and ${counted(back.different, "differs", "differ")}`
    })
  }
})

/** The README tells its readers to wait for these words. */
const upText = "The cluster is up."
const startingHint = "The cluster is starting, and does not have all its data yet."

const liveHints = (schedulerAddress: string, url: string): ReadonlyArray<string> => [
  `dashboard: ${url}/dashboard/   Ctrl-C stops the cluster`,
  `${upText} Try: bun run ctl --pd ${schedulerAddress} scan --limit 5`
]

const usageLines = (schedulerAddress: string, url: string): Array<string> => [
  "",
  `${upText} Any TiKV client can connect to ${schedulerAddress}; try`,
  `  bun run ctl --pd ${schedulerAddress} regions`,
  ...(schedulerAddress.includes(",") ? [`  bun run ctl --pd ${schedulerAddress} member list`] : []),
  `  bun run ctl --pd ${schedulerAddress} scan --prefix city/NZ/ --limit 5`,
  `  curl ${url}/pd/api/v1/stores`,
  `See it at ${url}/dashboard/`,
  "Ctrl-C stops it."
]

runProcess(playground)
