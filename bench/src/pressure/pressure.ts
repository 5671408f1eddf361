/**
 * `bench pressure`: how three stores behave when they get more than is good for them. Each phase puts keys through the
 * TypeScript client, whose retries are counted. Failed calls are those that failed after them.
 */
import { mkdtemp, rm } from "node:fs/promises"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect, type Kv } from "@reefkv/client"
import { keepRegions } from "../cluster/keepRegions.ts"
import { type Engine, type ReefCluster, startReef } from "../cluster/reefkv.ts"
import { type Entrant, versionsOf } from "../cluster/systems.ts"
import { memoryOf } from "../process/procfs.ts"
import { keyOf, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { environment, environmentLine, writeJson } from "../report.ts"
import { sized } from "../tiny.ts"
import { loadWith } from "./load.ts"
import { keyIn, keySpace, type Phase, phasesOf, regions, warmUp } from "./phases.ts"
import { type PressureRow, pressureTable, remarksOn, retriesSince } from "./rows.ts"

export interface PressureOptions {
  readonly engines: ReadonlyArray<Engine>
  /** The duration of each phase. */
  readonly seconds: number
  /** Only phases whose name contains this. */
  readonly only: string | undefined
  /** The directory of another checkout, whose clusters get the same load from the same client. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
}
export const pressureDefaults = { seconds: 4 } as const

/** Between two phases, so that work which the stores have put off does not count for the next one. */
const restMs = sized(1_500, 0)
const memorySampleMs = 100

export const benchPressure = async (options: PressureOptions): Promise<void> => {
  const env = environment(undefined)
  console.log(environmentLine(env))
  const rows: Array<PressureRow> = []
  for (const engine of options.engines) {
    for (const entrant of await versionsOf(engine, options.against)) rows.push(...(await measure(entrant, options)))
  }
  console.log(`\n${pressureTable(rows)}\n`)
  for (const remark of rows.flatMap(remarksOn)) console.log(remark)
  await writeJson(options.json, { bench: "pressure", environment: env, options, rows })
}

const measure = async (entrant: Entrant, options: PressureOptions): Promise<ReadonlyArray<PressureRow>> => {
  const directory = await mkdtemp(join(options.directory ?? tmpdir(), "reefkv-bench-pressure-"))
  const engine = entrant.system
  const clients = new Map<number, Kv>()
  let cluster: ReefCluster | undefined
  try {
    cluster = await startReef({ engine, directory, stores: 3, root: entrant.root })
    await keepRegions(cluster)
    await cluster.control.split(Array.from({ length: regions - 1 }, (_, i) => keyOf(((i + 1) * keySpace) / regions)))
    const rows: Array<PressureRow> = []
    for (const phase of phasesOf(options.seconds)) {
      const { connectionsPerStore = 1, name } = phase
      if (name !== warmUp && !name.includes(options.only ?? "")) continue
      const kv = clients.get(connectionsPerStore) ?? (await connect(cluster.schedulerAddress, { connectionsPerStore }))
      clients.set(connectionsPerStore, kv)
      await Bun.sleep(restMs)
      const row = { system: entrant.name, ...(await run(phase, kv, cluster, directory)) }
      if (name !== warmUp) rows.push(row)
      const longest = Math.round(row.longestMs)
      process.stderr.write(
        `  ${row.system}: ${row.phase}, ${Math.round(row.keysPerSecond)} keys/s, longest ${longest} ms, ${row.failed} failed\n`
      )
    }
    return rows
  } finally {
    for (const kv of clients.values()) await kv.close()
    await cluster?.stop()
    await rm(directory, { recursive: true, force: true })
  }
}

const run = async (
  phase: Phase,
  kv: Kv,
  cluster: ReefCluster,
  directory: string
): Promise<Omit<PressureRow, "system">> => {
  const random = seededRandom(seedDefault)
  const value = valuesOf(random, phase.valueBytes)
  const before = kv.client.stats().retries
  const memory = watchMemory(cluster.stores.map(({ child }) => child.pid))
  const trouble = phase.trouble?.(cluster, directory)
  const waits = await loadWith(() => kv.put(keyOf(keyIn(phase, random())), value()), phase)
  const told = await trouble?.stop()
  const retries = retriesSince(before, kv.client.stats().retries)
  return { phase: phase.name, ...waits, retries, residentMb: memory.stop(), trouble: told }
}

/** The highest resident memory of each process, in megabytes. */
const watchMemory = (pids: ReadonlyArray<number>) => {
  const highest = pids.map(() => 0)
  const look = (): void => {
    for (const [i, pid] of pids.entries()) highest[i] = Math.max(highest[i]!, memoryOf(pid).residentBytes)
  }
  look()
  const timer = setInterval(look, memorySampleMs)
  return {
    stop: (): ReadonlyArray<number> => {
      clearInterval(timer)
      look()
      return highest.map((bytes) => Math.round(bytes / 1e6))
    }
  }
}
