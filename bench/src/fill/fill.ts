/**
 * `bench fill`: writes many scattered keys into three servers of each system, and shows how the rate changes with the size. The
 * systems run one after the other, each without a pause: in a pause an engine could finish work that it had put off, and the next
 * tenth would look too fast.
 */
import { counted, messageOf } from "@reefkv/wire"
import { etcdVersion } from "../cluster/etcd.ts"
import type { ClusterRow } from "../cluster/interleaved.ts"
import { type Entrant, entrantsOf, etcdName, type SystemName, systemNames, withTargets } from "../cluster/systems.ts"
import type { Target } from "../cluster/Target.ts"
import { writeAll } from "../cluster/writeAll.ts"
import { plotSvg } from "../plot.ts"
import { cpuSeconds, memoryOf } from "../process/procfs.ts"
import { keyOf, scattered, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import { environment, environmentLine, table, withPrefix, writeJson } from "../report.ts"
import { measureReads, printReads } from "./reads.ts"
import { countTenths, jsonRow, type Tenth, tenths } from "./tenths.ts"

export interface FillOptions {
  readonly systems: ReadonlyArray<SystemName>
  readonly keys: number
  /** The duration of a round of gets after the last write; 0 for none. */
  readonly readSeconds: number
  /** The directory of another checkout, whose engines are measured in the same run. */
  readonly against: string | undefined
  readonly directory: string | undefined
  readonly json: string | undefined
  readonly svg: string | undefined
}
export const fillDefaults = { systems: systemNames, keys: 2_000_000 } as const

const valueBytes = 256
const batchSize = 64
const callers = 16
/** Answers to several callers can arrive at the same moment. With fewer keys the rate of a tenth depends on that more than on the system. */
const keysForSteadyRates = 10 * tenths * batchSize * callers

export const benchFill = async (options: FillOptions): Promise<void> => {
  const { against, json, keys, svg } = options
  if (keys < tenths * batchSize) throw new Error(`--keys: expected at least ${tenths * batchSize}, found ${keys}`)
  const entrants = await entrantsOf(options.systems, against)
  console.log(environmentLine(environment(etcdVersion())))
  const rows: Array<Tenth> = []
  const reads: Array<ClusterRow> = []
  for (const entrant of entrants) {
    try {
      await withTargets({ entrants: [entrant], parent: options.directory }, async ([target]) => {
        rows.push(...(await fill(target!, keys)))
        if (options.readSeconds > 0) reads.push(...(await measureReads(target!, keys, options.readSeconds)))
      })
    } catch (error) {
      // The other systems may have taken many minutes, so their results are kept.
      console.error(`error: ${entrant.name}: ${messageOf(error)}`)
      process.exitCode = 1
    }
  }
  print(rows, keys)
  if (reads.length > 0) printReads(reads)
  const rowsOf = (other: boolean) => {
    const names = entrants.filter(({ root }) => (root !== undefined) === other).map(({ name }) => name)
    return rows.filter(({ system }) => names.includes(system))
  }
  await writeJson(json, rowsOf(false).map(jsonRow))
  if (json !== undefined && against !== undefined) {
    const systemOf = ({ system }: Tenth) => entrants.find(({ name }) => name === system)?.system ?? system
    await writeJson(
      withPrefix("against", json),
      rowsOf(true).map((row) => jsonRow({ ...row, system: systemOf(row) }))
    )
  }
  if (svg !== undefined)
    await Bun.write(
      svg,
      plotOf(
        entrants.filter(({ name }) => rows.some(({ system }) => system === name)),
        rows
      )
    )
}

const fill = async (target: Target, keys: number): Promise<ReadonlyArray<Tenth>> => {
  const rows: Array<Tenth> = []
  const gauges = {
    nowMs: () => performance.now(),
    cpuSeconds: () => cpuSeconds(target.pids),
    residentBytes: () => Math.max(...target.pids.map((pid) => memoryOf(pid).residentBytes))
  }
  const onBatch = countTenths(target.name, keys, gauges, (row) => {
    rows.push(row)
    process.stderr.write(
      `  ${row.system}: ${row.keys} keys, ${row.keysPerSecond} keys/s, slowest batch ${row.slowestMs} ms\n`
    )
  })
  const value = valuesOf(seededRandom(seedDefault), valueBytes)
  await writeAll(target, { keys, batchSize, callers, keyAt: (i) => keyOf(scattered(i)), value, onBatch })
  return rows
}

const print = (rows: ReadonlyArray<Tenth>, keys: number): void => {
  console.log(
    `\n${keys} scattered keys with ${valueBytes}-byte values, batches of ${batchSize} from ${counted(callers, "caller")}, for each tenth; ` +
      "memory of the largest server, CPU time of all servers"
  )
  if (keys < keysForSteadyRates) console.log(`The rates are rough: they need at least ${keysForSteadyRates} keys.`)
  const etcd = rows.filter(({ system }) => system === etcdName)
  const ratio = (row: Tenth, i: number): number | undefined => {
    const beside = etcd[i % tenths]
    return beside === undefined || beside === row ? undefined : row.keysPerSecond / beside.keysPerSecond
  }
  console.log(
    table(
      ["system", "keys", "keys/s", "÷ etcd", "slowest ms", "resident MB", "server µs a key"],
      rows.map((row, i) => [
        row.system,
        row.keys,
        row.keysPerSecond,
        ratio(row, i),
        row.slowestMs,
        row.rssMb,
        row.serverMicros
      ])
    )
  )
}

const plotOf = (entrants: ReadonlyArray<Entrant>, rows: ReadonlyArray<Tenth>): string =>
  plotSvg({
    title: `Writing scattered keys with ${valueBytes}-byte values, three servers`,
    xLabel: "keys in the store",
    yLabel: "keys written per second",
    series: entrants.map(({ name, root, system }) => ({
      name,
      colour: [...systemNames, system].indexOf(system),
      dashed: root !== undefined,
      points: rows.filter((row) => row.system === name).map((row) => ({ x: row.keys, y: row.keysPerSecond }))
    }))
  })
