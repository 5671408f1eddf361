/**
 * A directory that was embedded alone becomes the first node of a cluster. Its store needs no change, and its scheduler has the
 * records of one that ran alone, so ids and timestamps go on. Only the scheduler's Raft log is missing.
 *
 *   checks, and the wait for empty peers (no byte changes) ─▶ a directory of the first release gets one store (joinParts.ts)
 *     ─▶ the scheduler gets its log ─▶ the node starts, and founds its group in one write
 *
 * After a crash the next start goes on. Until that last write the directory can still be opened alone.
 */
import { existsSync } from "node:fs"
import { join } from "node:path"
import { finishJoining, inspectEmbedded, joinParts } from "@reefkv/client/embedded/toNode"
import { ConfigProblems } from "@reefkv/config"
import { expandHome } from "@reefkv/disk/internal"
import { Engine, readDirectoryMarker } from "@reefkv/engine"
import { conversionProblem } from "@reefkv/engine/internal"
import { automaticCommand, loadGcRecords, makeCommandLog, validateSchedulerConfig } from "@reefkv/scheduler"
import { awaitEmptyPeers, listen } from "@reefkv/server"
import { Effect } from "effect"
import { securityLayer } from "../security/security.ts"
import { loadEngine } from "../servers/engines.ts"
import { parseAddress } from "../settings/address.ts"
import { obeyRules } from "../settings/sectionRules.ts"
import { type NodeValues, nodeParts } from "./nodeParts.ts"

const problem = (text: string) => new ConfigProblems({ problems: [text] })

const isEmbedded = (directory: string): boolean =>
  existsSync(join(directory, "scheduler/data.db")) && !existsSync(join(directory, "scheduler/raft.db"))

/**
 * The store registers its address at its start; until then clients must not get the one of an embedded store. Empty nodes may start
 * before it, and take the API version from its record.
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
    // An embedded store of every release has collected its old versions, so its cluster does too.
    const { foundedMs = 0 } = yield* loadGcRecords(log)
    yield* log.write([...commands, automaticCommand(foundedMs)], { sync: true })
  })
  yield* Effect.provide(correctStore, SqliteEngine.layer({ directory }))
  yield* addRaftLog(directory)
})

/** Does nothing, and returns false, for any other directory. */
export const adoptEmbedded = Effect.fnUntraced(function* (values: NodeValues) {
  const directory = expandHome(values.node.dataDir)
  const converted = yield* Effect.try({
    try: () => conversionProblem(directory) ?? conversionProblem(join(directory, "store")),
    catch: (cause) => problem(`node.data-dir: ${directory} cannot be read: ${String(cause)}`)
  })
  if (converted !== undefined) return yield* problem(`node.data-dir: ${directory}: ${converted}`)
  yield* finishJoining(directory)
  if (!isEmbedded(directory)) return false
  const kind = readDirectoryMarker(join(directory, "store")) ?? "sqlite"
  if (kind !== "sqlite") {
    return yield* problem(
      `node.data-dir: ${directory} has an embedded database in the engine ${kind}, and only one in sqlite can become a node. Restore its backup into a new cluster`
    )
  }
  yield* loadEngine("sqlite")
  const found = yield* inspectEmbedded(directory)
  if (found === undefined) return false
  const { address, listen: own, member, store } = yield* nodeParts(values, [])
  const { apiVersion, engine } = values.storage
  if (engine !== "sqlite") return yield* problem(`storage.engine: ${directory} has an embedded database, in sqlite`)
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
  const seatAt = (at: string) => ({ name: at, address: at })
  const waiting = Effect.gen(function* () {
    for (const other of [store.server.addr, store.server.statusAddr]) {
      yield* listen(yield* parseAddress("node.host", other))
    }
    const seats = { seat: seatAt(address), initialMembers: peers.map(seatAt) }
    yield* awaitEmptyPeers({ ...own, ...seats, clusterId: found.clusterId })
  })
  yield* Effect.provide(Effect.scoped(waiting), securityLayer(values.security))
  yield* Effect.logInfo(`the embedded database in ${directory} becomes the first node`)
  if (found.apiVersion === "V1TTL") yield* joinParts(directory)
  yield* prepareScheduler(join(directory, "scheduler"))
  return true
})
