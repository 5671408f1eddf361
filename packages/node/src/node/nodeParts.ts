/**
 * A node consists of a store, and of a scheduler that is a member or a standby of the scheduler group. This file
 * derives the settings of both from the node's settings.
 */
import { join } from "node:path"
import { expandHome } from "@reefkv/base"
import { ConfigProblems, type nodeKeys, type Values } from "@reefkv/server"
import { Effect } from "effect"
import type { SchedulerValues } from "../servers/schedulerProcess.ts"
import type { StoreValues } from "../servers/storeProcess.ts"
import { addressOf, type HostPort, parseAddress } from "../settings/address.ts"

export type NodeValues = Values<typeof nodeKeys>

const schedulerPort = 2379
const portMax = 65_535
/** Entries that are allowed in a new data directory, so that it can be the root of a file system or a home directory. */
const isAllowedEntry = (name: string): boolean => name === "lost+found" || name.startsWith(".")

/** Returns the store's number for a folder name such as `store-2`, and undefined for any other name. */
export const storeNumberOf = (name: string): number | undefined =>
  /^store-[1-9]\d*$/.test(name) ? Number(name.slice("store-".length)) : undefined

const problem = (text: string) => new ConfigProblems({ problems: [text] })

/** Parses `host` or `host:port`. */
const parseWithPort = (key: string, text: string, usualPort: number) =>
  Effect.mapError(parseAddress(key, /^(\[.*\]|[^:]*):\d+$/.test(text) ? text : addressOf(text, usualPort)), () =>
    problem(`${key}: expected a host or host:port, got "${text}"`)
  )

/** Parses an address to which other nodes connect. */
const parseHost = Effect.fnUntraced(function* (key: string, text: string) {
  const { host, port } = yield* parseWithPort(key, text, schedulerPort)
  if (port === 0 || host === "0.0.0.0" || host === "::") {
    return yield* problem(`${key}: other nodes cannot connect to "${text}"`)
  }
  return { host, port, address: addressOf(host, port) }
})

const withFixedPort = (key: string, parsed: Effect.Effect<HostPort, ConfigProblems>) =>
  Effect.filterOrFail(
    parsed,
    ({ port }) => port !== 0,
    () => problem(`${key}: others cannot connect to port 0`)
  )

export interface NodeParts {
  /** The `host:port` to which other nodes and clients connect. */
  readonly address: string
  readonly host: string
  /** Where the scheduler listens. The stores listen on the same host. */
  readonly listen: HostPort
  readonly probe: HostPort | undefined
  readonly store: StoreValues
  readonly member: SchedulerValues
}

/** The addresses of a store's ports. */
export const storeAddresses = (
  { host, listen }: Pick<NodeParts, "host" | "listen">,
  port: number,
  statusPort: number
) => ({
  addr: addressOf(listen.host, port),
  advertiseAddr: listen.host === host ? "" : addressOf(host, port),
  statusAddr: addressOf(listen.host, statusPort)
})

/**
 * Adds the label `host` unless it is set, because the nodes of one machine fail together. Characters that a label
 * cannot contain, such as the colons of an IPv6 address, are replaced.
 */
const withHostLabel = (labels: ReadonlyArray<string>, host: string): ReadonlyArray<string> =>
  labels.some((label) => /^host=/i.test(label)) ? labels : [...labels, `host=${host.replace(/[^\w./-]/g, "-")}`]

/**
 * Validates the node's settings, and derives the settings of its store and its scheduler. `entries` are the names of
 * the files and folders in the node's directory.
 */
export const nodeParts = Effect.fnUntraced(function* (
  values: NodeValues,
  entries: ReadonlyArray<string>
): Effect.fn.Return<NodeParts, ConfigProblems> {
  const { log, node, raftstore, schedule, security, storage, tracing } = values
  const { address, host, port } = yield* parseHost("node.host", node.host)
  const listen = yield* withFixedPort("node.listen", parseWithPort("node.listen", node.listen || address, port))
  const probe =
    node.probeAddr === ""
      ? undefined
      : yield* withFixedPort("node.probe-addr", parseAddress("node.probe-addr", node.probeAddr))
  const listed = yield* Effect.forEach(node.peers, (peer) => parseHost("node.peers", peer))
  const peers = listed.length === 0 ? [address] : listed.map((peer) => peer.address)
  const twice = peers.find((peer, index) => peers.indexOf(peer) !== index)
  if (twice !== undefined) return yield* problem(`node.peers: ${twice} is listed twice`)
  for (const [key, port] of Object.entries({ "store-port": node.storePort, "status-port": node.statusPort })) {
    if (port < 0 || port > portMax) return yield* problem(`node.${key}: expected 0 to ${portMax}, got ${port}`)
  }
  const directory = expandHome(node.dataDir)
  const other = entries.find(
    (name) => name !== "scheduler" && name !== "store" && storeNumberOf(name) === undefined && !isAllowedEntry(name)
  )
  if (other !== undefined) {
    const text = `node.data-dir: ${directory} has "${other}", which does not belong to a node: give the node its own directory`
    // The file may be in the mount point of a disk that is not mounted yet.
    return yield* new ConfigProblems({ problems: [text], mayPass: true })
  }
  const store: StoreValues = {
    server: {
      ...values.server,
      labels: withHostLabel(values.server.labels, host),
      ...storeAddresses({ host, listen }, node.storePort, node.statusPort)
    },
    // The node's own address is first, because its scheduler knows the current members and answers at once.
    pd: { endpoints: [...new Set([address, ...peers])] },
    // Divide the node's memory among its stores, because each store runs in a process of its own.
    storage: { ...storage, dataDir: join(directory, "store"), memory: Math.floor(storage.memory / node.stores) },
    log,
    tracing,
    security,
    recovery: { acceptLoss: values.recovery.acceptLoss },
    raftstore
  }
  const member: SchedulerValues = {
    server: {
      addr: addressOf(listen.host, listen.port),
      advertiseAddr: address,
      name: address,
      initialCluster: peers,
      leaderLease: raftstore.leaseMs !== 0
    },
    storage: { engine: storage.engine, dataDir: join(directory, "scheduler"), memory: storage.memory },
    log,
    security,
    backup: values.backup,
    recovery: { clusterId: "" },
    schedule
  }
  return { address, host, listen, probe, store, member }
})
