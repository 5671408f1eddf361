/** A cluster of real processes for programs in other languages. They start from TEST_EXECUTABLE, if that is set. */
import { join } from "node:path"
import { awaitCondition, type Flags, flagArgs, spawnProcess } from "@reefkv/node/testing"
import type { ApiVersion } from "./programs.ts"

export interface ClusterOptions {
  readonly stores?: number
  /** The default is small, so that regions split while the clients write. */
  readonly regionBytes?: number
  /** A folder for certificates; undefined: no TLS. */
  readonly certificates?: string | undefined
}

// At its exit this process kills those of the clusters.
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1))

const anyPort = "127.0.0.1:0"
const spawn = (app: string, args: ReadonlyArray<string>) =>
  spawnProcess({ name: app, main: join(import.meta.dir, `../../apps/${app}/src/main.ts`), args })

export const ctl = async (...args: ReadonlyArray<string>): Promise<string> => {
  const { code, lines, stderr } = await spawn("ctl", args).awaitEnd()
  if (code !== 0) throw new Error(`ctl ${args.join(" ")}: ${stderr}`)
  return lines.join("\n")
}

const tlsFlags = (folder: string | undefined): { readonly server: Flags; readonly client: Flags } => {
  if (folder === undefined) return { server: {}, client: {} }
  const pem = (name: string) => join(folder, `${name}.pem`)
  return {
    server: {
      "security.ca-path": pem("ca"),
      "security.cert-path": pem("server"),
      "security.key-path": pem("server-key")
    },
    client: { ca: pem("ca"), cert: pem("client"), key: pem("client-key") }
  }
}

/** Returns when the first region has its replicas. The stores of the version `default` are given none. */
export const startCluster = async (
  directory: string,
  apiVersion: ApiVersion,
  { certificates, regionBytes = 128 * 1024, stores = 3 }: ClusterOptions = {}
) => {
  if (certificates !== undefined) await ctl("certs", certificates)
  const tls = tlsFlags(certificates)
  const start = async (app: string, name: string, flags: Flags) => {
    const place = { "server.addr": anyPort, "storage.data-dir": join(directory, name) }
    const process = spawn(app, flagArgs({ ...place, ...tls.server, ...flags }))
    const [, address = ""] = await process.waitForLine(/listening on ([^,\s]+)/)
    return { address, process }
  }
  const scheduler = await start("scheduler", "scheduler", {})
  const { address } = scheduler
  const startStore = (_: unknown, i: number) =>
    start("store", `store-${i + 1}`, {
      ...(apiVersion === "default" ? {} : { "storage.api-version": apiVersion }),
      "pd.endpoints": address,
      "server.status-addr": anyPort,
      "raftstore.region-max-size": String(Math.ceil(regionBytes * 1.5)),
      "raftstore.region-split-size": String(regionBytes),
      "raftstore.split-check-interval": "200ms",
      "raftstore.region-heartbeat-interval": "2s",
      "raftstore.store-heartbeat-interval": "1s"
    })
  const started = await Promise.all(Array.from({ length: stores }, startStore))
  await awaitCondition("the replicas of the first region", async () => {
    const [region] = JSON.parse(await ctl("--pd", address, ...flagArgs(tls.client), "--json", "regions"))
    const voters = region?.peers.filter((peer: { is_learner?: boolean }) => peer.is_learner !== true)
    return voters?.length === Math.min(3, stores) ? region.leader : undefined
  })
  return { address, stop: () => Promise.all([...started, scheduler].map(({ process }) => process.kill())) }
}
