/**
 * `bench grow`: an embedded database becomes three instances of a program, each of which makes four calls a second.
 * When every region has three voters, the first instance is killed. The benchmark fails unless the other two then have
 * all rows and every acknowledged write. CPU time and memory need Linux.
 */
import { existsSync, readdirSync, statSync } from "node:fs"
import { join } from "node:path"
import { freeAddresses, type RealProcess } from "@reefkv/node/testing"
import { connect } from "reefkv"
import { z } from "zod"
import { until } from "../process/child.ts"
import { cpuSeconds, memoryOf } from "../process/procfs.ts"
import { temporaryDirectory } from "../process/temporaryDirectory.ts"
import { environment, environmentLine, table, writeJson } from "../report.ts"
import { orders, receipts } from "./orders.ts"
import { costOf, reportsOf, startProgram } from "./runProgram.ts"

export interface GrowOptions {
  readonly engine: string
  readonly megabytes: number
  /** The size into which the nodes split regions, if not the default. */
  readonly regionMegabytes: number | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const growDefaults = { engine: "sqlite", megabytes: 150 } as const

const rowBytes = 1_000
const growthMsMax = 1_800_000
const lookEveryMs = 250
const answerMsMax = 5_000
/** Rows are counted in ranges of this size, so that each call stays within its timeout. */
const rowsPerCount = 50_000

const Peer = z.object({ role_name: z.string() })
const Regions = z.object({
  regions: z.array(z.object({ peers: z.array(Peer), pending_peers: z.array(z.unknown()).default([]) }))
})

/** Returns the number of regions if each has three voters with data, and otherwise undefined. */
const completeRegions = async (host: string): Promise<number | undefined> => {
  // The port is closed while the instance starts, and the scheduler refuses requests while it has no leader.
  const answer: unknown = await fetch(`http://${host}/pd/api/v1/regions`, { signal: AbortSignal.timeout(answerMsMax) })
    .then((response) => (response.ok ? response.json() : undefined))
    .catch(() => undefined)
  if (answer === undefined) return undefined
  const { regions } = Regions.parse(answer)
  const isComplete = regions.every(
    ({ peers, pending_peers }) =>
      pending_peers.length === 0 && peers.filter(({ role_name }) => role_name === "Voter").length === 3
  )
  return isComplete && regions.length > 0 ? regions.length : undefined
}

const diskBytes = (directory: string): number =>
  (existsSync(directory) ? readdirSync(directory, { recursive: true, encoding: "utf8" }) : []).reduce(
    (sum, name) => sum + 512 * (statSync(join(directory, name), { throwIfNoEntry: false })?.blocks ?? 0),
    0
  )

const settingsOf = ({ regionMegabytes }: GrowOptions) => ({
  // Other files on this disk must not affect the run.
  "schedule.low-space-ratio": 0.99,
  ...(regionMegabytes !== undefined && {
    "raftstore.region-split-size": `${Math.round(regionMegabytes * 1024)}KiB`,
    "raftstore.region-max-size": `${Math.round(regionMegabytes * 1.5 * 1024)}KiB`
  })
})

const callFigures = (instances: ReadonlyArray<RealProcess>) => {
  const calls = reportsOf(instances, "call")
  const sorted = calls.map(({ ms }) => ms).sort((a, b) => a - b)
  return {
    calls: calls.length,
    failures: calls.flatMap(({ failure }) => failure ?? []),
    p99Ms: sorted[Math.floor(sorted.length * 0.99)],
    longestMs: sorted.at(-1)
  }
}

const verifyData = async (hosts: ReadonlyArray<string>, rows: number, acknowledged: ReadonlyArray<string>) => {
  await using db = await connect(hosts, { timeoutMs: 120_000 })
  let found = 0
  for (let id = 0; id < rows; id += rowsPerCount) {
    found += await db.in(orders).count({ from: [id], to: [id + rowsPerCount] })
  }
  if (found !== rows) throw new Error(`the cluster has ${found} of ${rows} rows`)
  const stored = new Set((await db.in(receipts).list().toArray()).map(([[name]]) => name))
  const lost = acknowledged.filter((name) => !stored.has(name))
  if (lost.length > 0) throw new Error(`acknowledged writes are lost: ${lost.join(", ")}`)
}

const measure = async (options: GrowOptions, parent: string) => {
  const data = { engine: options.engine, rowBytes, rows: Math.round((options.megabytes * 1e6) / rowBytes) }
  const first = join(parent, "0")
  const load = await costOf({ ...data, role: "load", directory: first })
  const dataBytes = diskBytes(first)

  const peers = freeAddresses(3)
  const startedMs = performance.now()
  const settings = settingsOf(options)
  await using running = new AsyncDisposableStack()
  const instances = peers.map((host, at) =>
    running.adopt(
      startProgram({ ...data, role: "instance", directory: join(parent, `${at}`), host, peers, settings }),
      async (instance) => void (await instance.kill())
    )
  )
  let peakDiskBytes = 0
  const look = async () => {
    for (const one of instances) {
      if (!one.isRunning()) throw new Error(`an instance has ended:\n${(await one.ended).stderr}`)
    }
    peakDiskBytes = Math.max(peakDiskBytes, diskBytes(first))
    const regions = await completeRegions(peers[0]!)
    const allHaveWritten = () => instances.every((one) => reportsOf([one], "receipt").length > 0)
    return regions !== undefined && allHaveWritten() ? regions : undefined
  }
  const regions = await until("three voters in every region", growthMsMax, look, lookEveryMs)

  const pids = instances.map(({ pid }) => pid)
  const snapshots = reportsOf(instances, "snapshot").map(({ bytes }) => bytes)
  const result = {
    rows: data.rows,
    dataMb: dataBytes / 1e6,
    regions,
    seconds: (performance.now() - startedMs) / 1e3,
    openSeconds: reportsOf(instances, "opened").map(({ seconds }) => seconds),
    cpuPerLoadCpu: cpuSeconds(pids) / load.cpuSeconds,
    peakMemoryMb: Math.max(...pids.map((pid) => memoryOf(pid).peakBytes)) / 1e6,
    peakDiskPerData: peakDiskBytes / dataBytes,
    snapshotBytesPerData: snapshots.reduce((sum, bytes) => sum + bytes, 0) / dataBytes,
    largestSnapshotMb: Math.max(0, ...snapshots) / 1e6,
    failedSnapshots: reportsOf(instances, "failed-snapshot").length,
    ...callFigures(instances)
  }
  await instances[0]!.kill()
  const acknowledged = reportsOf(instances, "receipt").map(({ name }) => name)
  await verifyData(peers.slice(1), data.rows, acknowledged)
  return result
}

export const benchGrow = async (options: GrowOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  using parent = temporaryDirectory(options.directory)
  const result = await measure(options, parent.path)
  const rows = [
    ["MB in the first directory", result.dataMb],
    ["regions", result.regions],
    ["seconds until complete", result.seconds],
    ["seconds of the first instance's open", result.openSeconds[0]],
    ["CPU time ÷ that of the load", result.cpuPerLoadCpu],
    ["peak MB of an instance's memory", result.peakMemoryMb],
    ["peak disk of the first directory ÷ its start", result.peakDiskPerData],
    ["bytes of snapshots ÷ the directory", result.snapshotBytesPerData],
    ["MB of the largest snapshot", result.largestSnapshotMb],
    ["failed snapshots", result.failedSnapshots],
    ["calls", result.calls],
    ["failed calls", result.failures.length],
    ["p99 ms", result.p99Ms],
    ["longest ms", result.longestMs]
  ]
  console.log(`\n${options.megabytes} MB of rows become three instances\n\n${table(["figure", options.engine], rows)}`)
  await writeJson(options.json, { environment: env, result })
}
