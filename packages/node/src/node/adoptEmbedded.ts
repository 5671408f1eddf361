/**
 * Converts the directory of a standalone embedded database into the first node of a cluster. Its store needs no change.
 * Its scheduler already has the records of a standalone scheduler, so ids and timestamps continue. Only the scheduler's
 * Raft log is missing. The store keeps its engine, and the scheduler stays on SQLite. The steps are:
 *
 * 1. Check the settings and the backup, and wait for the empty peers. This changes no data. Upgrade the files of an
 *    earlier release.
 * 2. If the directory is from the first release, join its two stores into one (joinParts.ts).
 * 3. Add the scheduler's Raft log.
 * 4. Start the node, which creates its scheduler group in one write.
 *
 * After a crash, the next start resumes the conversion. Until the write of step 4, the directory can still be opened as
 * an embedded database.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { expandHome } from "@reefkv/base"
import { KvError } from "@reefkv/client"
import { makeToolClient } from "@reefkv/embedded"
import { finishJoining, inspectEmbedded, joinParts } from "@reefkv/embedded/tools"
import { conversionProblem, Engine, readDirectoryMarker } from "@reefkv/engine"
import {
  automaticCommand,
  loadGcRecords,
  makeCommandLog,
  validateSchedulerConfig,
  wideSwitchCommand
} from "@reefkv/scheduler"
import { awaitEmptyPeers, ConfigProblems, listen } from "@reefkv/server"
import { Effect } from "effect"
import { backupArchive, loadBackups } from "../backup/backupArchive.ts"
import { securityLayer } from "../security/security.ts"
import { loadEngine } from "../servers/engines.ts"
import type { Upgrade } from "../servers/upgrade.ts"
import { parseAddress } from "../settings/address.ts"
import { obeyRules } from "../settings/sectionRules.ts"
import { type NodeValues, nodeParts } from "./nodeParts.ts"

const problem = (text: string) => new ConfigProblems({ problems: [text] })
const directoryProblem = (text: string) => new ConfigProblems({ problems: [`node.data-dir: ${text}`], mayPass: true })

const isEmbedded = (directory: string): boolean =>
  existsSync(join(directory, "scheduler/data.db")) && !existsSync(join(directory, "scheduler/raft.db"))

/**
 * Corrects the scheduler's records, and adds its Raft log. The store's address is cleared, because clients must not get
 * the embedded store's address before the store registers its real address. The store's API version is set, because
 * empty nodes may start before the store, and take the version from this record.
 */
const prepareScheduler = Effect.fnUntraced(function* (directory: string) {
  const { addRaftLog, SqliteEngine } = yield* Effect.promise(() => import("@reefkv/engine-sqlite"))
  const correctStore = Effect.gen(function* () {
    const log = makeCommandLog(yield* Engine)
    const { stores } = yield* log.load
    const commands = stores.map((store) => ({
      type: "store" as const,
      store: { ...store, address: "", apiVersion: "V2" }
    }))
    // Turn automatic GC on for the cluster, because embedded stores of all releases collect their old versions.
    const { foundedMs = 0 } = yield* loadGcRecords(log)
    // An embedded store writes wide values, so no store of 0.14 may join.
    yield* log.write([...commands, automaticCommand(foundedMs), wideSwitchCommand], { sync: true })
  })
  yield* Effect.provide(correctStore, SqliteEngine.layer({ directory }))
  yield* addRaftLog(directory)
})

/**
 * Refuses a directory that is behind its archive before the conversion, so that it stays an embedded database. The
 * cluster's own start checks an empty database, which may still be restored.
 */
const checkArchive = Effect.fnUntraced(function* (
  values: NodeValues,
  directory: string,
  { isInHandovers }: { readonly isInHandovers: boolean },
  upgrade: Effect.Effect<void, Effect.Error<Upgrade> | ConfigProblems>
) {
  const archive = yield* backupArchive(values.backup)
  if (archive === undefined) {
    if (!isInHandovers) return
    return yield* problem(
      `backup.to: ${directory} has a backup with restoreIfEmpty or durable, so another database may have newer data. Give the node that archive. If the backup has ended, run \`reefkv ctl --data DIRECTORY backup ARCHIVE --forget\``
    )
  }
  // The check runs the store, which needs today's format.
  yield* upgrade
  const { checkPlainOpen, embeddedEndpoint, isNew } = yield* loadBackups
  const check = Effect.gen(function* () {
    const clients = yield* makeToolClient(directory, values.storage.engine)
    const endpoint = yield* embeddedEndpoint(clients, clients.embedded)
    if (!(yield* isNew(endpoint))) yield* checkPlainOpen(endpoint, archive, clients.embedded, directory)
  })
  yield* Effect.mapError(Effect.scoped(check), (error) =>
    error._tag === "BackupError" && error.code === "behind-archive"
      ? new KvError({ reason: "refused", code: error.code, message: `${directory}: ${error.message}` })
      : directoryProblem(`${directory}: ${error.message}`)
  )
})

/**
 * Converts the node's directory if it holds an embedded database, and returns true. For any other directory it returns
 * false.
 */
export const adoptEmbedded = Effect.fnUntraced(function* (values: NodeValues, upgrade: Upgrade) {
  const directory = expandHome(values.node.dataDir)
  const converted = yield* Effect.try({
    try: () => conversionProblem(directory) ?? conversionProblem(join(directory, "store")),
    catch: (cause) => directoryProblem(`${directory} cannot be read: ${String(cause)}`)
  })
  if (converted !== undefined) return yield* directoryProblem(`${directory}: ${converted}`)
  yield* finishJoining(directory)
  if (!isEmbedded(directory)) return false
  const kind = readDirectoryMarker(join(directory, "store")) ?? "sqlite"
  const engine = yield* loadEngine(values.storage.engine)
  const wrongEngine = problem(
    `storage.engine: ${directory} has an embedded database, in ${kind}. Start the node with that engine instead of ${engine.kind}, or first change the engine with \`reefkv ctl convert\``
  )
  // Only the store's own engine can read the store. A directory on SQLite is inspected first, because it may be a
  // node's or a damaged one, which needs another message.
  if (engine.kind !== kind && kind !== "sqlite") return yield* wrongEngine
  const sqlite = yield* loadEngine("sqlite")
  const found = yield* inspectEmbedded(directory, engine.kind === kind ? engine : sqlite)
  if (found === undefined) return false
  const { address, listen: own, member, store } = yield* nodeParts(values, [])
  const { apiVersion } = values.storage
  if (engine.kind !== kind) return yield* wrongEngine
  if (apiVersion !== "v2" && apiVersion !== "auto") {
    return yield* problem(`storage.api-version: ${directory} has an embedded database, which needs v2`)
  }
  yield* obeyRules("schedule", values.schedule, validateSchedulerConfig)
  const peers = member.server.initialCluster
  if (!peers.includes(address)) {
    return yield* problem(
      `node.peers: ${directory} has an embedded database, which cannot join an existing cluster. To create a cluster with its data, list ${address} too; to join, use an empty directory`
    )
  }
  const securedUpgrade = Effect.provide(upgrade, securityLayer(values.security))
  yield* checkArchive(values, directory, found, securedUpgrade)
  const seatAt = (at: string) => ({ name: at, address: at })
  const waiting = Effect.gen(function* () {
    for (const other of [store.server.addr, store.server.statusAddr]) {
      yield* listen(yield* parseAddress("node.host", other))
    }
    const seats = { seat: seatAt(address), initialMembers: peers.map(seatAt) }
    yield* awaitEmptyPeers({ ...own, ...seats, clusterId: found.clusterId })
  })
  yield* Effect.provide(Effect.scoped(waiting), securityLayer(values.security))
  yield* securedUpgrade
  yield* Effect.logInfo(`the embedded database in ${directory} becomes the first node`)
  if (found.apiVersion === "V1TTL") yield* joinParts(directory, values.storage.engine)
  yield* prepareScheduler(join(directory, "scheduler"))
  return true
})
