/**
 * `reefkv start`: a scheduler and stores in one process, for development and CI. `reefkv start -- go test ./...` starts them
 * for one command and ends with its exit code.
 */

import { existsSync, mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { expandHome } from "@reefkv/base"
import { txnFirstLabel } from "@reefkv/ctl"
import {
  engineFlag,
  insecureFlag,
  loadEngine,
  readSharedConfig,
  refuseVariables,
  Shell,
  StartError,
  settingVariables,
  sharedConfigFlag,
  startLocalCluster,
  storeDirectory,
  textFlag
} from "@reefkv/node"
import { ConfigProblems, type EventLine, schedulerEventLine, storeEventLine } from "@reefkv/server"
import { clusterRefusalIn, terminalLine, unprotectedAddress, unprotectedText } from "@reefkv/wire"
import { Console, Effect, Option } from "effect"
import { Argument, Command, Flag } from "effect/cli"
import { dashboardFiles } from "./dashboardFiles.ts"
import { runWithCluster } from "./runWithCluster.ts"

const servesPollMs = 20

const storesMax = 16
const usualPort = 2379
const levels = ["debug", "info", "warning", "error"] as const

const flags = {
  command: Argument.String("command").pipe(
    Argument.withDescription(
      "A command after `--`. It runs with the cluster's address in REEFKV_PD, and the cluster stops when it ends"
    ),
    Argument.variadic()
  ),
  config: sharedConfigFlag,
  stores: Flag.Int("stores").pipe(Flag.withDescription("The number of stores"), Flag.withDefault(3)),
  port: Flag.Int("port").pipe(
    Flag.withDescription(
      `The port for clients. 0 chooses a free port. The default is ${usualPort}, or 0 if a command is given`
    ),
    Flag.optional
  ),
  storePort: Flag.Int("store-port").pipe(
    Flag.withDescription("The port of the first store. The other stores use the next ports. 0 chooses free ports"),
    Flag.withDefault(0)
  ),
  host: textFlag("host").pipe(
    Flag.withDescription("The address to listen on. In a container, use 0.0.0.0 with --insecure"),
    Flag.withDefault("127.0.0.1")
  ),
  insecure: insecureFlag("Allow a --host other than loopback"),
  advertise: textFlag("advertise").pipe(
    Flag.withDescription("The host name under which clients reach this machine, if it is not --host"),
    Flag.optional
  ),
  data: textFlag("data").pipe(
    Flag.withDescription(
      "Keep the data in this directory, which needs the package better-sqlite3. By default the data is in memory"
    ),
    Flag.map(expandHome),
    Flag.optional
  ),
  engine: engineFlag(". The default is sqlite with --data, and memory without it").pipe(Flag.optional),
  apiVersion: Flag.Literals("api-version", ["auto", "dual", "v1", "v1ttl", "v2"]).pipe(
    Flag.withDescription(
      "dual serves transactions and raw keys with TTLs. v1, v1ttl and v2 are TiKV's API versions. auto uses the version of existing data, or dual for new data. The default is auto"
    ),
    Flag.optional
  ),
  gcLifeTime: textFlag("gc-life-time").pipe(
    Flag.withDescription("How long old versions are kept before GC deletes them, such as 30s. The default is 10m"),
    Flag.optional
  ),
  backupTo: textFlag("backup.to").pipe(
    Flag.withDescription("Keep a continuous backup in this folder, or in s3://bucket/prefix"),
    Flag.optional
  ),
  backupInterval: textFlag("backup.interval").pipe(
    Flag.withDescription("The time between two uploads of changes. The default is 750ms"),
    Flag.optional
  ),
  backupKeep: textFlag("backup.keep").pipe(
    Flag.withDescription(
      "The retention period of the backup. Any moment within it can be restored. The default is 30d"
    ),
    Flag.optional
  ),
  backupKeyFile: textFlag("backup.key-file").pipe(
    Flag.withDescription(
      "A file with the key that encrypts the archive. The default is the variable REEFKV_BACKUP_KEY"
    ),
    Flag.optional
  ),
  restoreIfEmpty: Flag.Boolean("backup.restore-if-empty").pipe(
    Flag.withDescription("Whether a cluster without data first restores the newest state of the archive"),
    Flag.withDefault(false)
  ),
  verbose: Flag.Boolean("verbose").pipe(
    Flag.withDescription(
      "Print the events of the cluster. log.level in --config sets the lowest level that is printed"
    ),
    Flag.withDefault(false)
  )
}

/** A temporary data directory, for an engine that needs files when `--data` is not given. */
const temporaryDirectory = Effect.acquireRelease(
  Effect.try({
    try: () => mkdtempSync(join(tmpdir(), "reefkv-")),
    catch: (error) =>
      new StartError({
        message: `the temporary folder ${tmpdir()} cannot be written (${(error as NodeJS.ErrnoException).code}): give --data, or set TMPDIR`
      })
  }),
  (path) => Effect.sync(() => rmSync(path, { recursive: true, force: true }))
)

/** The number of stores that have used the directory. */
const storesIn = (directory: string): number => {
  let count = 0
  while (existsSync(storeDirectory(directory, count + 1))) count++
  return count
}

export const start = Command.make("start", flags, (input) =>
  Effect.scoped(
    Effect.gen(function* () {
      const { advertise, command, data, host, storePort, stores, verbose } = input
      if (command.length > 0) yield* (yield* Shell).mustFinish
      const port = Option.getOrElse(input.port, () => (command.length === 0 ? usualPort : 0))
      if (Option.isSome(advertise) && (port === 0 || storePort === 0)) {
        return yield* new StartError({ message: "--advertise needs fixed ports: give --port and --store-port" })
      }
      if (stores < 1 || stores > storesMax) {
        return yield* new StartError({ message: `--stores: expected 1 to ${storesMax}, got ${stores}` })
      }
      if (Option.isSome(data) && storesIn(data.value) > stores) {
        const found = storesIn(data.value)
        return yield* new StartError({
          message: `${data.value} has the data of ${found} stores: give --stores ${found}`
        })
      }
      yield* refuseVariables(
        settingVariables,
        "unlike `reefkv node`, `reefkv start` has no TLS, and reads its settings from its flags and --config"
      )
      const { settings, values } = yield* readSharedConfig({
        path: input.config,
        flags: {
          "storage.engine": Option.getOrUndefined(input.engine),
          "storage.api-version": Option.getOrUndefined(input.apiVersion)
        },
        aboutTls: "`reefkv start` has no TLS, unlike `reefkv node`",
        isOneProcess: true
      })
      const insecure = input.insecure || values.security.insecure
      if (unprotectedAddress({ addresses: [host], credential: undefined, insecure }) !== undefined) {
        const advice =
          "`reefkv start` has no TLS. Add --insecure on a network that you trust, or run `reefkv node` with certificates"
        return yield* new ConfigProblems({ problems: [`${unprotectedText(host)}. ${advice}`] })
      }
      const engine = settings["storage.engine"] ?? (Option.isSome(data) ? "sqlite" : "memory")
      const { durable, kind } = yield* loadEngine(engine)
      if (!durable && Option.isSome(data)) {
        return yield* new StartError({
          message: `${Option.isSome(input.engine) ? "--engine" : "storage.engine"} ${kind} keeps no files: leave out --data, or choose another engine`
        })
      }
      const print = (event: EventLine | undefined) => {
        if (verbose && event !== undefined && levels.indexOf(event.level) >= levels.indexOf(values.log.level))
          console.log(terminalLine(event.text))
      }
      const files = dashboardFiles()
      const { schedulerAddress, startRest, whyWithheld } = yield* startLocalCluster({
        stores,
        host,
        ...(Option.isSome(advertise) ? { advertisedHost: advertise.value } : {}),
        port,
        storePort,
        engine,
        // The engine in memory uses no directory.
        directory: Option.isSome(data) ? data.value : durable ? yield* temporaryDirectory : "memory",
        schedulerFlags: {
          // These stores share one thread, so spreading a hot region over them would only cost time.
          "schedule.hot-region-schedule-limit": "0",
          ...(Option.isSome(input.gcLifeTime) ? { "schedule.gc-life-time": input.gcLifeTime.value } : {}),
          ...(Option.isSome(input.backupTo) ? { "backup.to": input.backupTo.value } : {}),
          ...(Option.isSome(input.backupKeyFile) ? { "backup.key-file": input.backupKeyFile.value } : {}),
          "backup.restore-if-empty": String(input.restoreIfEmpty),
          ...(Option.isSome(input.backupInterval) ? { "backup.interval": input.backupInterval.value } : {}),
          ...(Option.isSome(input.backupKeep) ? { "backup.keep": input.backupKeep.value } : {})
        },
        storeFlags: {
          ...settings,
          "server.labels": [...values.server.labels, `${txnFirstLabel.key}=${txnFirstLabel.value}`].join()
        },
        dashboardFiles: files,
        onStoreEvent: (event) => print(storeEventLine(event)),
        onSchedulerEvent: (event) => print(schedulerEventLine(event))
      })
      yield* startRest
      for (let why = whyWithheld(); why !== undefined; why = whyWithheld()) {
        // Without a command, keep running, so that the user can restore into the cluster or export its data.
        if (command.length > 0 && clusterRefusalIn(why) !== undefined) return yield* new StartError({ message: why })
        yield* Effect.sleep(servesPollMs)
      }
      if (command.length > 0) return yield* runWithCluster(command, schedulerAddress)
      const options = values.storage.apiVersion === "v2" ? ', { apiVersion: "V2" }' : ""
      yield* Console.log(
        `A cluster of ${stores === 1 ? "one store" : `${stores} stores`} is ready: connect("${terminalLine(schedulerAddress)}"${options})`
      )
      if (files !== undefined)
        yield* Console.log(`The dashboard is at http://${terminalLine(schedulerAddress)}/dashboard/`)
      const place = durable ? Option.getOrElse(data, () => "a directory that is deleted at the end") : "memory"
      yield* Console.log(`The data is in ${terminalLine(place)}.`)
      if (durable) yield* Console.log(`The engine is ${terminalLine(engine)}.`)
      yield* Effect.never
    })
  )
).pipe(Command.withDescription("Start a cluster on this machine, and run it until Ctrl-C"))
