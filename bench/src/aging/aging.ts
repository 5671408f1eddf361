/**
 * Whether a store whose live data stays the same keeps its size and speed, with a short life time of old versions:
 *
 * - `overwrites` of a fixed set of keys, and a `queue` that is always emptied: the last tenth beside the second one;
 * - `deleted`: how soon a cluster gives back the regions and the disk of deleted data, and what that costs other clients.
 */
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { fileURLToPath } from "node:url"
import { etcdVersion } from "../cluster/etcd.ts"
import { plotSvg } from "../plot.ts"
import { environment, environmentLine, table, withPrefix, writeJson } from "../report.ts"
import { type Deleted, type DeletedSizes, diskShareMax, measureDeleted, regionsLeftMax } from "./deleted.ts"
import { clusterSubject, etcdSubject, type SubjectOptions } from "./subjects.ts"
import { type LoadName, loadNames, measureTenths, type Sizes, type Tenth } from "./tenths.ts"

export { agingEngines } from "./subjects.ts"
export const agingLoads = [...loadNames, "deleted"] as const
export const agingSystems = ["embedded", "cluster", "etcd"] as const

export interface AgingOptions extends Sizes, DeletedSizes {
  readonly engines: ReadonlyArray<string>
  readonly systems: ReadonlyArray<(typeof agingSystems)[number]>
  readonly loads: ReadonlyArray<(typeof agingLoads)[number]>
  readonly lifeSeconds: number
  readonly directory: string | undefined
  readonly json: string | undefined
  readonly svg: string | undefined
}

export const agingDefaults = {
  keys: 10_000,
  overwrites: 2_000_000,
  messages: 500_000,
  megabytes: 500,
  regions: 500,
  seconds: 300,
  lifeSeconds: 2
} as const

const growthMax = 1.5
const rateShareMin = 0.8
const measures = [
  ["diskMb", "disk", "MB"],
  ["memoryMb", "memory", "MB"],
  ["scanMs", "scan", "ms"],
  ["latencyMs", "latency", "ms"],
  ["regions", "regions", "count"]
] as const

interface Aged {
  readonly load: LoadName
  readonly system: string
  readonly tenths: ReadonlyArray<Tenth>
}

const inDirectory = async <A>(parent: string | undefined, use: (directory: string) => Promise<A>): Promise<A> => {
  const directory = mkdtempSync(join(parent ?? tmpdir(), "reefkv-bench-"))
  const remove = (): void => rmSync(directory, { recursive: true, force: true, maxRetries: 5 })
  process.once("exit", remove)
  try {
    return await use(directory)
  } finally {
    process.off("exit", remove)
    remove()
  }
}

const runEmbedded = async (
  load: LoadName,
  subjectOptions: SubjectOptions,
  sizes: Sizes
): Promise<ReadonlyArray<Tenth>> => {
  const program = fileURLToPath(new URL("embeddedRun.ts", import.meta.url))
  const child = Bun.spawn([process.execPath, program, JSON.stringify({ load, subjectOptions, sizes })], {
    stderr: "inherit"
  })
  const stop = (): void => child.kill("SIGKILL")
  process.once("exit", stop)
  const output = await new Response(child.stdout).text()
  process.off("exit", stop)
  if ((await child.exited) !== 0) throw new Error(`the embedded store has ended with ${child.exitCode}`)
  return JSON.parse(output)
}

const age = (options: AgingOptions, load: LoadName, system: AgingOptions["systems"][number], engine: string) =>
  inDirectory(options.directory, async (directory) => {
    const subjectOptions = { directory, engine, lifeMs: options.lifeSeconds * 1_000 }
    if (system === "embedded") return runEmbedded(load, subjectOptions, options)
    const subject = await (system === "etcd" ? etcdSubject(subjectOptions) : clusterSubject(subjectOptions))
    return measureTenths(subject, load, options, directory).finally(subject.close)
  })

const printAged = ({ load, system, tenths }: Aged, lifeSeconds: number): void => {
  const rows = tenths.map((one) => [`${one.done}`, one.seconds, one.perSecond, ...measures.map(([name]) => one[name])])
  const ratios = measures.map(([name]) => (tenths.at(-1)?.[name] ?? Number.NaN) / (tenths[1]?.[name] ?? Number.NaN))
  const header = [
    load,
    "s",
    "per s",
    ...measures.map(([, name, unit]) => (unit === "count" ? name : `${name} ${unit}`))
  ]
  console.log(`\n${system}\n${table(header, [...rows, ["last ÷ second", undefined, undefined, ...ratios]])}`)
  const grown = measures
    .filter(([name], i) => name !== "regions" && (ratios[i] ?? 0) > growthMax)
    .map(([, name]) => name)
  console.log(grown.length === 0 ? `Nothing is above ${growthMax}.` : `Above ${growthMax}: ${grown.join(", ")}.`)
  if ((tenths[0]?.seconds ?? 0) < 2 * lifeSeconds) {
    console.log("The first tenth was shorter than two life times, so the history may still grow in the second.")
  }
}

const printDeleted = (system: string, { after, before }: Deleted): void => {
  const rows = [before, ...after].map((one) => [
    one === before ? "before" : one.seconds.toFixed(0),
    `${one.regions}`,
    one.diskMb,
    one.memoryMb,
    one.perSecond,
    one.latencyMs
  ])
  const last = after.at(-1) ?? before
  const share = after.reduce((sum, { perSecond }) => sum + perSecond, 0) / after.length / before.perSecond
  console.log(
    `\n${system}\n${table(["s after deletes", "regions", "disk MB", "memory MB", "others per s", "latency ms"], rows)}`
  )
  console.log(
    `After ${last.seconds.toFixed(0)} s: ${last.regions} regions (aim ${regionsLeftMax}), ${(last.diskMb / before.diskMb).toFixed(2)} of the disk (aim ${diskShareMax}). Other clients kept ${share.toFixed(2)} of their rate (aim ${rateShareMin}).`
  )
}

/** One file for each load and measure. */
const plot = async (path: string, aged: ReadonlyArray<Aged>, deleted: ReadonlyMap<string, Deleted>): Promise<void> => {
  const lineOf = (name: string) => ({
    name,
    colour: name === "etcd" ? 0 : name.startsWith("sqlite") ? 1 : 2,
    dashed: name.endsWith("embedded")
  })
  for (const [key, name, unit] of measures) {
    for (const load of agingLoads) {
      const lines =
        load === "deleted"
          ? Array.from(deleted, ([system, { after, before }]) => ({
              ...lineOf(system),
              points: key === "scanMs" ? [] : [before, ...after].map((one) => ({ x: one.seconds, y: one[key] }))
            }))
          : aged
              .filter((one) => one.load === load)
              .map(({ system, tenths }) => ({
                ...lineOf(system),
                points: tenths.flatMap(({ done: x, [key]: y }) => (y === undefined ? [] : [{ x, y }]))
              }))
      const series = lines.filter(({ points }) => points.length > 0)
      if (series.length === 0) continue
      const xLabel = { overwrites: "overwrites", queue: "messages", deleted: "seconds after the deletes" }[load]
      await Bun.write(
        withPrefix(`${load}-${name}`, path),
        plotSvg({ title: `${load}: ${name}`, xLabel, yLabel: unit, series })
      )
    }
  }
}

export const benchAging = async (options: AgingOptions): Promise<void> => {
  const { engines, lifeSeconds, loads, systems } = options
  if (!(lifeSeconds > 0)) throw new Error(`--life: expected a number above 0, found ${lifeSeconds}`)
  const hasEtcd = systems.includes("etcd") && etcdVersion() !== undefined
  if (systems.includes("etcd") && !hasEtcd) console.log("etcd is not installed: only ReefKV is measured.")
  const env = environment(hasEtcd ? etcdVersion() : undefined)
  console.log(
    `${environmentLine(env)}\nOld versions live for ${lifeSeconds} s. A cluster's disk and memory are those of all its processes.`
  )
  const aged: Array<Aged> = []
  for (const load of loadNames.filter((one) => loads.includes(one))) {
    for (const system of systems) {
      if (system === "etcd" && (!hasEtcd || load === "queue")) continue
      // An embedded store has SQLite only.
      for (const engine of system === "etcd" ? engines.slice(0, 1) : engines) {
        const name = system === "etcd" ? system : `${engine} ${system}`
        const one = { load, system: name, tenths: await age(options, load, system, engine) }
        aged.push(one)
        printAged(one, lifeSeconds)
      }
    }
  }
  const deleted = new Map<string, Deleted>()
  for (const engine of loads.includes("deleted") && systems.includes("cluster") ? engines : []) {
    const result = await inDirectory(options.directory, (directory) =>
      measureDeleted({ directory, engine, lifeMs: lifeSeconds * 1_000 }, options)
    )
    deleted.set(`${engine} cluster`, result)
    printDeleted(`${engine} cluster`, result)
  }
  await writeJson(options.json, { environment: env, options, aged, deleted: Object.fromEntries(deleted) })
  if (options.svg !== undefined) await plot(options.svg, aged, deleted)
}
