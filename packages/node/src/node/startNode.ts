/**
 * Runs a node for the lifetime of a scope. The node handles no signal, prints nothing and never ends the process, so it
 * can also run in a worker thread or beside other nodes. It logs through Effect's logger, `StoreEvents` and
 * `SchedulerEvents`.
 */

import * as NodeFileSystem from "@effect/platform-node/NodeFileSystem"
import { expandHome } from "@reefkv/base"
import type { KvError } from "@reefkv/client"
import { Router, validateStoreConfig } from "@reefkv/core"
import type { UpgradeProgress } from "@reefkv/embedded"
import { markAsNode, nodeMark } from "@reefkv/embedded/tools"
import type { DashboardOptions } from "@reefkv/server"
import { ConfigProblems, decodeConfig, nodeKeys, planOfMemory } from "@reefkv/server"
import type { ClusterId } from "@reefkv/wire"
import { Memory } from "@reefkv/wire"
import { Context, Effect, FileSystem, Layer, Scope } from "effect"
import { attendBackup } from "../backup/attendBackup.ts"
import { backupArchive } from "../backup/backupArchive.ts"
import { inheritReports } from "../backup/inheritReports.ts"
import { checkReach } from "../security/reach.ts"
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
import { upgradeNode } from "./upgradeNode.ts"

export interface NodeOptions {
  /** The node's data directory, which holds the folders `scheduler` and `store`. */
  readonly directory: string
  /** The node's address: `host`, or `host:port` for a port other than 2379. */
  readonly host: string
  /**
   * The addresses of the cluster's nodes, in the same format as `host`. If it is absent or empty, this node forms a
   * cluster alone.
   */
  readonly peers?: ReadonlyArray<string> | undefined
  /** The store's port. The default is 20160, or a port that the system chooses if `host` has a port other than 2379. */
  readonly storePort?: number | undefined
  /**
   * The store's status port. The default is 20180, or a port that the system chooses if `host` has a port other than
   * 2379.
   */
  readonly statusPort?: number | undefined
  /** The paths of PEM files. */
  readonly tls?: { readonly ca?: string | undefined; readonly cert: string; readonly key: string } | undefined
  /** Any other keys of `reefkv node`, written as its flags: `{ "storage.engine": "rocksdb" }`. */
  readonly settings?: Readonly<Record<string, string>> | undefined
  readonly dashboardFiles?: DashboardOptions["files"]
}

/** The errors of a node. Each has a `message` for the user, except a StoreConfigError, which has `problems`. */
export type NodeError =
  KvError | StartError | Layer.Error<ReturnType<typeof memberProcess> | ReturnType<typeof storeProcess>>

export interface RunningNode {
  readonly clusterId: ClusterId
  /** `host:port` of the node. */
  readonly address: string
  /** `host:port` on which its scheduler listens. */
  readonly listenAddress: string
  /** The scheduler addresses that a client needs to connect to the cluster. */
  readonly endpoints: ReadonlyArray<string>
  readonly store: StoreServer["Service"]
  /**
   * Yields why the cluster cannot yet rely on this node for a quorum, or undefined once it can. After the first
   * undefined, the result stays undefined.
   */
  readonly whyBehind: Effect.Effect<string | undefined>
  /**
   * Fails when the node cannot continue, as after a disk error or its removal from the cluster. The caller must then
   * close the scope.
   */
  readonly failed: Effect.Effect<never, NodeError>
}

/**
 * Starts a node, and returns when its store serves. An empty node first waits for its peers. Closing the scope stops
 * the node gracefully.
 */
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
    (error) =>
      new ConfigProblems({
        problems: [`node.data-dir: ${directory} cannot be read: ${fileProblem(error)}`],
        mayPass: true
      })
  )
}, Effect.provide(NodeFileSystem.layer))

const inNoProcess = (_: FurtherStore) => Effect.die("a node without processes has one store")

/**
 * Like `startNode`, but takes a decoded configuration. Without `runStore`, the node is part of an application and has
 * only one store.
 */
export const startNodeWith = Effect.fnUntraced(function* (
  values: NodeValues,
  dashboardFiles?: DashboardOptions["files"],
  runStore: typeof runFurtherStore = inNoProcess,
  onUpgrade: (progress: UpgradeProgress) => Effect.Effect<void> = () => Effect.void
): Effect.fn.Return<RunningNode, NodeError, Scope.Scope> {
  const directory = expandHome(values.node.dataDir)
  const entries = yield* entriesOf(directory)
  // Validate the settings before the scheduler writes anything.
  const addresses = yield* nodeParts(values, [])
  yield* checkReach(values.security, {
    addresses: [addresses.member.server.addr],
    servers: [addresses.address, ...addresses.member.server.initialCluster],
    folders: [addresses.store.storage.dataDir, addresses.member.storage.dataDir]
  })
  yield* obeyRules("raftstore", values.raftstore, validateStoreConfig)
  yield* backupArchive(values.backup, directory)
  yield* checkStores(values, entries)
  if (values.node.stores > 1 && runStore === inNoProcess) {
    return yield* new ConfigProblems({ problems: ["node.stores: only the command `reefkv node` runs several stores"] })
  }
  const outlasting = yield* Scope.fork(yield* Effect.scope)
  const probes = yield* openProbes(addresses.probe)
  yield* awaitOwnName(addresses)
  const onStep = (progress: UpgradeProgress) => {
    probes.onUpgrade(progress.percent)
    return onUpgrade(progress)
  }
  // It runs only once, because the scheduler can open a new folder while the stores are running.
  const upgrade = yield* Effect.cached(upgradeNode(directory, addresses, onStep))
  // Allow other files in a directory that already belongs to this database, because an application may keep its own
  // files there.
  const isOwn = (yield* adoptEmbedded(values, upgrade)) || entries.includes(nodeMark)
  const parts = yield* nodeParts(values, isOwn ? [] : entries)
  const tenure = tenureOf(parts.address, parts.member.server.initialCluster, runStore === inNoProcess)
  const plan = planOfMemory(values.storage.memory, values.node.stores)
  const member = yield* Effect.provideService(startNodeMember(values, parts, dashboardFiles, upgrade), Memory, plan)
  const removedWith = (storeId: number) => untilNodeRemoved(() => member.isRemovedWith(storeId), directory)
  // A store that has run before opens its ports at once, so that its status says what it waits for. A new store starts
  // only when a scheduler leads, so that it does not register with a cluster that refuses the node.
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
  // Hand over the scheduler's leadership before the stores stop. The regions' new leaders need a working scheduler, so
  // the scheduler must move first.
  yield* Effect.addFinalizer(() => member.retire)
  yield* markAsNode(directory)
  yield* attendBackup(values, parts.address, { outlasting })
  yield* inheritReports(directory, values.security, parts.address)
  const ask = yield* makeAskPort(values.security)
  const links = () => Context.get(first, Router).health?.().links ?? []
  const peers = parts.member.server.initialCluster
  const whyBehind = yield* makeCatchUp(ask, { address: parts.address, peers, storeId: store.storeId, links })
  // Start this last, so that it stops first, and the node is unready from the first step of its shutdown.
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
