/** Starts the server that a system needs, on loopback. */
import { chownSync, existsSync } from "node:fs"
import { dirname, join } from "node:path"
import { freePort } from "@reefkv/node/testing"
import { type Child, spawnChild } from "../process/child.ts"
import { postgresFolder } from "./peers.ts"
import { postgresUser, type ServerAddress, type Task } from "./Task.ts"

export interface Launcher {
  /** The command that starts Node, with its flags. */
  readonly node: ReadonlyArray<string>
  /** The built `program/runPhase.ts`. */
  readonly program: string
  /** The first of the three ports that servers may use. Default: any that are free. */
  readonly firstPort: number | undefined
}

interface Starting {
  readonly child: Child
  readonly port: number | undefined
  readonly readyLine: RegExp
}

/** The id of the user and the group without rights. */
const unprivileged = 65_534

export const isRoot = (): boolean => process.getuid?.() === 0

const portAt = ({ firstPort }: Launcher, offset: number): number =>
  firstPort === undefined ? freePort() : firstPort + offset

const startPostgres = async ({ dataDirectory }: Task, port: number): Promise<Starting> => {
  const folder = postgresFolder()
  if (folder === undefined) throw new Error("Postgres is not on the PATH")
  // Postgres refuses to run as root.
  if (isRoot()) chownSync(dataDirectory, unprivileged, unprivileged)
  const place = { cwd: dataDirectory, ...(isRoot() ? { uid: unprivileged, gid: unprivileged } : {}) }
  // The ready line is recognised in English.
  const env = { LC_ALL: "C" }
  if (!existsSync(join(dataDirectory, "PG_VERSION"))) {
    const flags = ["-D", dataDirectory, "-U", postgresUser, "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync"]
    await spawnChild("initdb", [join(folder, "initdb"), ...flags], env, place).finished()
  }
  const command = [join(folder, "postgres"), "-D", dataDirectory, "-h", "127.0.0.1", "-p", String(port), "-k", ""]
  return { child: spawnChild("postgres", command, env, place), port, readyLine: /ready to accept connections/ }
}

const startRedis = ({ dataDirectory }: Task, port: number): Starting => {
  const place = ["--bind", "127.0.0.1", "--port", String(port), "--dir", dataDirectory]
  // Each write waits for the disk, as in ReefKV.
  const durability = ["--save", "", "--appendonly", "yes", "--appendfsync", "always"]
  const child = spawnChild("redis-server", ["redis-server", ...place, ...durability])
  return { child, port, readyLine: /Ready to accept connections/ }
}

const startNode = (task: Task, node: Launcher["node"], [port, storePort, statusPort]: Ports): Starting => {
  const child = spawnChild("reefkv node", [
    ...[...node, join(dirname(task.reefkvModule), "reefkv.js"), "node", "--data", task.dataDirectory],
    ...[
      "--host",
      `127.0.0.1:${port}`,
      "--node.store-port",
      String(storePort),
      "--node.status-port",
      String(statusPort)
    ],
    ...(task.system === "reefkv-node-rocksdb" ? ["--storage.engine", "rocksdb"] : [])
  ])
  return { child, port, readyLine: new RegExp(`:${storePort}\\b`) }
}

const startOwner = (task: Task, { node, program }: Launcher): Starting => {
  const child = spawnChild("the owner", [...node, program, JSON.stringify({ ...task, phase: "own" } satisfies Task)])
  return { child, port: undefined, readyLine: /^owns the directory$/ }
}

export type Ports = readonly [number, number, number]

/** A node remembers its addresses, so all phases of a system get the same ports. */
export const choosePorts = (launcher: Launcher): Ports => [
  portAt(launcher, 0),
  portAt(launcher, 1),
  portAt(launcher, 2)
]

const start = async (task: Task, launcher: Launcher, ports: Ports): Promise<Starting | undefined> => {
  switch (task.system) {
    case "postgres":
    case "pg-boss":
      return startPostgres(task, ports[0])
    case "bullmq":
      return startRedis(task, ports[0])
    case "reefkv-node":
    case "reefkv-node-rocksdb":
      return startNode(task, launcher.node, ports)
    case "reefkv-guest":
      return startOwner(task, launcher)
    default:
      return undefined
  }
}

/** Resolves when the system's server is ready, or with undefined if it has none. */
export const startServer = async (
  task: Task,
  launcher: Launcher,
  ports: Ports
): Promise<(AsyncDisposable & { readonly address: ServerAddress }) | undefined> => {
  const server = await start(task, launcher, ports)
  if (server === undefined) return undefined
  const { child, port, readyLine } = server
  try {
    await child.line(readyLine)
  } catch (error) {
    await child.stop()
    throw error
  }
  return { address: { pids: [child.pid], port }, [Symbol.asyncDispose]: () => child.stop() }
}
