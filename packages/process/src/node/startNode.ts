/**
 * A node in a scope. It handles no signal, prints nothing and never ends the process, so it also runs in a worker thread or beside
 * other nodes. It logs through Effect's logger, `StoreEvents` and `SchedulerEvents`.
 */

import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import type { KvError } from "@reefkv/client"
import { markAsNode, nodeMark } from "@reefkv/client/embedded/toNode"
import { ConfigProblems, decodeConfig, nodeKeys } from "@reefkv/config"
import { planOfMemory } from "@reefkv/config/internal"
import { Router, validateStoreConfig } from "@reefkv/core"
import { expandHome } from "@reefkv/disk/internal"
import type { DashboardOptions } from "@reefkv/server/dashboard"
import type { ClusterId } from "@reefkv/wire"
import { Memory } from "@reefkv/wire/internal/memory"
import { Context, Effect, FileSystem, Layer, Scope } from "effect"
import { attendBackup } from "../backup/attendBackup.ts"
import { backupArchive } from "../backup/backupArchive.ts"
import { inheritReports } from "../backup/inheritReports.ts"
import type { memberProcess } from "../servers/schedulerProcess.ts"
import { StoreServer, storeProcess } from "../servers/storeProcess.ts"
import type { StartError } from "../settings/command.ts"
import { fileProblem } from "../settings/fileProblem.ts"
import { obeyRules } from "../settings/sectionRules.ts"
import { adoptEmbedded } from "./adoptEmbedded.ts"
import { makeAskPort } from "./askPort.ts"
import { makeCatchUp } from "./catchUp.ts"
import { checkStores, type FurtherStore, furtherStoresOf, type runFurtherStore } from "./furtherStores.ts"
import { prepareNodeFolder } from "./nodeFolder.ts"
import { startNodeMember } from "./nodeMember.ts"
import { type NodeValues, nodeParts } from "./nodeParts.ts"
import { awaitOwnName } from "./ownName.ts"
import { openProbes } from "./probes.ts"
import { explainTombstone, untilNodeRemoved } from "./removedNode.ts"
import { tenureOf } from "./tenure.ts"

export interface NodeOptions {
  /** Holds the folders `scheduler` and `store`. */
  readonly directory: string
  /** `host`, or `host:port` for another port than 2379. */
  readonly host: string
  /** Written as `host` is. Absent or empty: this node alone. */
  readonly peers?: ReadonlyArray<string> | undefined
  /** Default: 20160, or one that the system chooses if `host` has another port than 2379. */
  readonly storePort?: number | undefined
  /** Default: 20180, or chosen as `storePort` is. */
  readonly statusPort?: number | undefined
  /** The paths of PEM files. */
  readonly tls?: { readonly ca?: string | undefined; readonly cert: string; readonly key: string } | undefined
  /** Any other keys of `reefkv node`, written as its flags: `{ "storage.engine": "rocksdb" }`. */
  readonly settings?: Readonly<Record<string, string>> | undefined
  readonly dashboardFiles?: DashboardOptions["files"]
}

/** Each has a `message` for the operator, except a StoreConfigError, which has `problems`. */
export type NodeError =
  | KvError
  | StartError
  | Layer.Error<ReturnType<typeof memberProcess> | ReturnType<typeof storeProcess>>

export interface RunningNode {
  readonly clusterId: ClusterId
  /** `host:port` of the node. */
  readonly address: string
  /** `host:port` on which its scheduler listens. */
  readonly listenAddress: string
  /** For a client of the cluster. */
  readonly endpoints: ReadonlyArray<string>
  readonly store: StoreServer["Service"]
  /** Says why the cluster cannot yet rely on this node for a quorum. From the first undefined on, it stays undefined. */
  readonly whyBehind: Effect.Effect<string | undefined>
  /** Fails when the node cannot go on, as after an error of its disk or its removal. The owner must then close the scope. */
  readonly failed: Effect.Effect<never, NodeError>
}

/** Returns when the node's store serves. An empty node waits for its peers until then. Closing the scope stops it gracefully. */
export const startNode = Effect.fnUntraced(function* (
  options: NodeOptions
): Effect.fn.Return<RunningNode, NodeError, Scope.Scope> {
  const given = {
    "node.data-dir": options.directory,
    "node.host": options.host,
    "node.peers": options.peers?.join(","),
    "node.store-port": options.storePort,
    "node.status-port": options.statusPort,
    "security.ca-path": options.tls?.ca,
    "security.cert-path": options.tls?.cert,
    "security.key-path": options.tls?.key
  }
  const flags = { ...options.settings }
  for (const [name, value] of Object.entries(given)) if (value !== undefined) flags[name] = String(value)
  return yield* startNodeWith(yield* decodeNodeFlags(flags), options.dashboardFiles)
})

export const decodeNodeFlags = (flags: Readonly<Record<string, string>>) => decodeConfig(nodeKeys, { flags })

const entriesOf = Effect.fnUntraced(function* (directory: string) {
  const files = yield* FileSystem.FileSystem
  return yield* Effect.mapError(
    Effect.flatMap(files.exists(directory), (exists) => (exists ? files.readDirectory(directory) : Effect.succeed([]))),
    (error) => new ConfigProblems({ problems: [`node.data-dir: ${directory} cannot be read: ${fileProblem(error)}`] })
  )
}, Effect.provide(NodeFileSystem.layer))

const inNoProcess = (_: FurtherStore) => Effect.die("a node without processes has one store")

/** As `startNode`, from a decoded configuration. Without `runStore` the node is part of an application, and has one store. */
export const startNodeWith = Effect.fnUntraced(function* (
  values: NodeValues,
  dashboardFiles?: DashboardOptions["files"],
  runStore: typeof runFurtherStore = inNoProcess
): Effect.fn.Return<RunningNode, NodeError, Scope.Scope> {
  const directory = expandHome(values.node.dataDir)
  const entries = yield* entriesOf(directory)
  // Before the scheduler writes anything.
  yield* obeyRules("raftstore", values.raftstore, validateStoreConfig)
  yield* backupArchive(values.backup, directory)
  yield* checkStores(values, entries)
  if (values.node.stores > 1 && runStore === inNoProcess) {
    return yield* new ConfigProblems({ problems: ["node.stores: only the command `reefkv node` runs several stores"] })
  }
  const addresses = yield* nodeParts(values, [])
  const probes = yield* openProbes(addresses.probe)
  yield* awaitOwnName(addresses)
  // An application may keep files of its own beside its database.
  const isOwn = (yield* adoptEmbedded(values)) || entries.includes(nodeMark)
  const parts = yield* nodeParts(values, isOwn ? [] : entries)
  const tenure = tenureOf(parts.address, parts.member.server.initialCluster, runStore === inNoProcess)
  const plan = planOfMemory(values.storage.memory, values.node.stores)
  const member = yield* Effect.provideService(startNodeMember(values, parts, dashboardFiles), Memory, plan)
  const removedWith = (storeId: number) => untilNodeRemoved(() => member.isRemovedWith(storeId), directory)
  // A store that has run serves its regions without a scheduler. A new one must not register where the node is refused.
  const starting = member.mayStartStore.pipe(
    Effect.andThen(prepareNodeFolder(parts.store.storage)),
    Effect.andThen(Layer.build(storeProcess(parts.store, parts.address, tenure, member.localTso))),
    Effect.catch((error) => explainTombstone(error, removedWith(member.foundStoreId ?? 0)))
  )
  const stores = yield* Scope.fork(yield* Effect.scope, "parallel")
  const inOwnScope = <A, E>(start: Effect.Effect<A, E, Scope.Scope>) =>
    Effect.flatMap(Scope.fork(stores), (scope) => Scope.provide(Effect.raceFirst(start, member.failed), scope))
  const first = yield* inOwnScope(starting)
  const store = Context.get(first, StoreServer)
  const further = furtherStoresOf(values, parts, tenure)
  for (const one of further) yield* prepareNodeFolder(one.values.storage)
  const ends = yield* Effect.forEach(further, (one) => inOwnScope(runStore(one)), { concurrency: further.length || 1 })
  // This runs before the stores stop. The regions' new leaders need the scheduler, so it must have moved before them.
  yield* Effect.addFinalizer(() => member.retire)
  yield* markAsNode(directory)
  yield* attendBackup(values, parts.address)
  yield* inheritReports(directory, values.security, parts.address)
  const ask = yield* makeAskPort(values.security)
  const links = () => Context.get(first, Router).health?.().links ?? []
  const peers = parts.member.server.initialCluster
  const whyBehind = yield* makeCatchUp(ask, { address: parts.address, peers, storeId: store.storeId, links })
  // Last, so that the node is not ready from the first step of its stop on.
  yield* probes.follow(ask, [parts.address, store.statusAddress ?? parts.address], whyBehind)
  return {
    clusterId: store.clusterId,
    address: parts.address,
    listenAddress: parts.member.server.addr,
    endpoints: parts.store.pd.endpoints,
    store,
    whyBehind,
    failed: Effect.raceAllFirst([
      Effect.andThen(store.stopped, Effect.never),
      member.failed,
      removedWith(store.storeId),
      ...ends
    ])
  }
})
