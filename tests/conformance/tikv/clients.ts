/** The clusters of the checks, and the library and `ctl` as their clients. */
import { equal } from "node:assert/strict"
import { join } from "node:path"
import { flagArgs, type RealProcess, spawnProcess } from "@reefkv/node/testing"
import { type ConnectOptions, connect, type Database } from "reefkv"
import { scaled } from "../../../packages/node/src/testing/deadlines.ts"
import { pemFiles, waitTimeoutMs } from "./PdApi.ts"
import { type Settings, TikvCluster, type TikvOptions } from "./TikvCluster.ts"

export const timeoutMs = scaled(120_000)

/** Fewer threads make larger batches. None of these settings changes a reply. */
const lessCpuTime: Settings = {
  "memory.enable-heap-profiling": false,
  "server.stats-concurrency": 0,
  "server.grpc-concurrency": 1,
  "server.inspect-network-interval": "0s",
  "raftstore.store-pool-size": 1,
  "raftstore.store-io-pool-size": 0,
  "raftstore.apply-pool-size": 1,
  "raftstore.inspect-interval": "1s",
  "raftstore.inspect-kvdb-interval": "0s"
}

/** PD learns of changes sooner than after a minute, and keeps its leadership while a busy machine stalls it. */
export const startCluster = (options: TikvOptions = {}): Promise<TikvCluster> =>
  TikvCluster.start({
    ...options,
    pdSettings: { lease: 10, "schedule.patrol-region-interval": "200ms", ...options.pdSettings },
    storeSettings: {
      ...lessCpuTime,
      "raftstore.pd-heartbeat-tick-interval": "3s",
      "raftstore.pd-store-heartbeat-tick-interval": "5s",
      ...options.storeSettings
    }
  })

export const connectOptionsOf = ({ options: { apiVersion, certificates } }: TikvCluster): ConnectOptions => ({
  timeoutMs,
  connectTimeoutMs: timeoutMs,
  ...(apiVersion === "V2" && { apiVersion }),
  ...(certificates !== undefined && { tls: pemFiles(certificates, "client") })
})

export const connectTo = (cluster: TikvCluster, options: ConnectOptions = {}): Promise<Database> =>
  connect(cluster.address, { ...connectOptionsOf(cluster), ...options })

/** Runs in the cluster's temporary folder. */
export const startCtl = ({ address, options, workplace }: TikvCluster, ...args: Array<string>): RealProcess => {
  const tls = options.certificates === undefined ? {} : pemFiles(options.certificates, "client")
  return spawnProcess({
    name: `ctl ${args.join(" ")}`,
    main: join(import.meta.dir, "../../../apps/ctl/src/main.ts"),
    args: [...flagArgs({ pd: address, ...tls }), ...args],
    cwd: workplace.directory
  })
}

/** Waits for the end of a process, which must have this exit code. */
export const outputOf = async (child: RealProcess, expectedCode = 0): Promise<string> => {
  const { code, lines } = await child.awaitEnd(waitTimeoutMs)
  equal(code, expectedCode, `${child.name} ended with ${code}:\n${lines.join("\n")}`)
  return lines.join("\n")
}

export const ctl = (cluster: TikvCluster, ...args: Array<string>): Promise<string> =>
  outputOf(startCtl(cluster, ...args))
