/**
 * `bench idle --systems`: the start, memory and idle CPU time of an empty cluster, and of one with many regions. A cluster is
 * alone while its start is timed. All clusters are idle together, so they share one window.
 */
import { connect } from "@reefkv/client"
import { openControl } from "../cluster/control.ts"
import { keepRegions } from "../cluster/keepRegions.ts"
import type { Servers } from "../cluster/Servers.ts"
import { startServers } from "../cluster/startServers.ts"
import { cpuSeconds, totalMemory } from "../process/procfs.ts"
import { keyOf } from "../process/seeded.ts"
import { sized } from "../tiny.ts"
import { type Comparison, type ComparisonOptions, compare, timeoutMs } from "./comparison.ts"
import { splitAt } from "./splitAt.ts"

export const idleParts = ["start-empty", "start-regions", "idle-empty", "idle-regions"] as const

interface Options extends ComparisonOptions<(typeof idleParts)[number]> {
  readonly windowSeconds: number
}

interface Subject {
  readonly name: string
  readonly label: string
  readonly servers: Servers
}

/** Regions hibernate after 10 s in ReefKV, and after 20 s in TiKV. */
const settleMs = sized(30_000, 0)

/** Returns the time at which a new client's first transaction has committed. */
const firstWriteAt = async ({ address }: Servers, key: Uint8Array): Promise<number> => {
  const kv = await connect(address, { timeoutMs })
  try {
    await kv.transaction((tx) => tx.put(key, key))
    return performance.now()
  } finally {
    await kv.close()
  }
}

const divide = async ({ address }: Servers, regions: number): Promise<void> => {
  await keepRegions({ schedulerAddress: address })
  const control = await openControl(address)
  const keys = Array.from({ length: regions - 1 }, (_, i) => keyOf(i + 1))
  await splitAt(control, keys).finally(control.close)
}

const observe = async (subjects: ReadonlyArray<Subject>, seconds: number, record: Comparison["record"]) => {
  await Bun.sleep(settleMs)
  const before = subjects.map(({ servers }) => cpuSeconds(servers.pids()))
  await Bun.sleep(1000 * seconds)
  for (const [i, { label, name, servers }] of subjects.entries()) {
    const { anonymousMb, residentMb } = totalMemory(servers.pids())
    record(name, `${label}: idle CPU, % of a core`, (100 * (cpuSeconds(servers.pids()) - before[i]!)) / seconds)
    record(name, `${label}: resident MB`, residentMb)
    record(name, `${label}: anonymous MB`, anonymousMb)
  }
}

const measure = async (options: Options, { directory, entrants, record }: Comparison): Promise<void> => {
  const { parts, regions, rounds, stores } = options
  const key = keyOf(Math.floor(regions / 2))
  for (let round = 0; parts.includes("start-empty") && round < rounds; round++) {
    for (const entrant of entrants) {
      const startMs = performance.now()
      await using servers = await startServers(entrant, stores, directory)
      record(entrant.name, "empty: start to first write, ms", (await firstWriteAt(servers, key)) - startMs)
    }
  }
  await using stack = new AsyncDisposableStack()
  const startAll = async (label: string) => {
    const subjects: Array<Subject> = []
    for (const entrant of entrants) {
      subjects.push({ name: entrant.name, label, servers: stack.use(await startServers(entrant, stores, directory)) })
    }
    return subjects
  }
  const divided = parts.some((part) => part.endsWith("regions")) ? await startAll(`${regions} regions`) : []
  for (const { servers } of divided) await divide(servers, regions)
  const empty = parts.includes("idle-empty") ? await startAll("empty") : []
  const idle = parts.includes("idle-regions") ? [...empty, ...divided] : empty
  if (idle.length > 0) await observe(idle, options.windowSeconds, record)
  for (const { servers } of [...empty, ...divided]) await servers.kill()
  for (let round = 0; parts.includes("start-regions") && round < rounds; round++) {
    for (const { label, name, servers } of divided) {
      const startMs = performance.now()
      await servers.startAgain()
      record(name, `${label}: restart to first write, ms`, (await firstWriteAt(servers, key)) - startMs)
      await servers.kill()
    }
  }
}

export const compareIdle = (options: Options): Promise<void> =>
  compare("idle", options, (comparison) => measure(options, comparison))
