/** The output of `bench micro`. */
import { type Cell, table } from "../report.ts"
import type { Compared } from "./against.ts"
import { type Row, titleOf } from "./Runner.ts"
import { type MicroResult, samplesMin } from "./results.ts"

const print = (header: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<Cell>>, legend?: string): void => {
  if (rows.length > 0) console.log(`\n${table(header, rows)}${legend === undefined ? "" : `\n\n${legend}`}`)
}

const percent = (value: number | undefined): string => (value === undefined ? "-" : `${value.toFixed(0)}%`)
const margin = (value: number): string => (value < 1000 ? `±${value.toFixed(1)}%` : "over 1000%")

/** Each figure is printed once. With several engines, their times stand side by side, and the rest in a further table. */
export const printResults = (results: ReadonlyArray<MicroResult>): void => {
  const variants = [...new Set(results.map(({ variant }) => variant))].filter((variant) => variant !== "")
  const compared = variants.length < 2 ? [] : results.filter(({ variant }) => variant !== "")
  const alone = results.filter((result) => !compared.includes(result))
  print(
    ["benchmark", "item", ...variants.flatMap((variant) => [`${variant} µs`, "per second"])],
    Array.from(
      Map.groupBy(compared, ({ name }) => name),
      ([name, row]) => [
        name,
        row[0]?.unit,
        ...variants.flatMap((variant) => timesOf(row.find((one) => one.variant === variant)))
      ]
    )
  )
  print(
    ["benchmark", "item", "µs", "per second", ...samplingHeader],
    alone.map((result) => [titleOf(result), result.unit, ...timesOf(result), ...samplingOf(result)])
  )
  print(
    ["how the engines were measured", ...samplingHeader],
    compared.map((result) => [titleOf(result), ...samplingOf(result)])
  )
  console.log(
    [
      "\nµs is the median time of one item. The rate comes from the mean, so it includes the calls that stall.",
      `The margin of error is that of the mean, at 95% confidence. A sample is one call, and a row has at least ${samplesMin}.`,
      "CPU is the time of all threads, as a share of the wall time. Blocked is the share in which the calling thread",
      "waited for the disk or for another thread. If the two add up to much less than 100%, the machine was busy."
    ].join("\n")
  )
  printFootprints(results)
}

const timesOf = (result: MicroResult | undefined): ReadonlyArray<Cell> => [result?.p50Micros, result?.itemsPerSecond]

const samplingHeader = ["margin", "samples", "CPU", "blocked", "waits for"]
const samplingOf = (result: MicroResult): ReadonlyArray<Cell> => [
  margin(result.marginPercent),
  result.samples.toLocaleString("en-US"),
  percent(result.cpuPercent),
  percent(result.blockedPercent),
  result.waitsForDisk ? "disk" : ""
]

const printFootprints = (results: ReadonlyArray<MicroResult>): void =>
  print(
    ["large data", "cache MB", "data MB", "on disk MB", "put MB", "written MB", "written ÷ put"],
    results.flatMap(({ footprint, variant }) => {
      if (footprint === undefined) return []
      const { cacheBytes, dataBytes, diskBytes, putBytes, writtenBytes = Number.NaN } = footprint
      const megabytes = [cacheBytes, dataBytes, diskBytes, putBytes, writtenBytes].map((bytes) => bytes / 1e6)
      return [[variant, ...megabytes, writtenBytes / putBytes]]
    }),
    "Data and put count keys and values. The disk is measured after the sustained writes and a close."
  )

export const printComparison = ({ comparisons, otherResults, results }: Compared, rounds: number): void => {
  const find = (among: ReadonlyArray<MicroResult>, row: Pick<Row, "name" | "variant">) =>
    among.find(({ name, variant }) => name === row.name && variant === row.variant)
  print(
    ["benchmark", "item", "this µs", "other µs", "samples", "waits for", "this ÷ other", "margin", "this is"],
    comparisons.map((one) => {
      const own = find(results, one)
      return [
        titleOf(one),
        one.unit,
        own?.p50Micros,
        find(otherResults, one)?.p50Micros,
        own?.samples.toLocaleString("en-US"),
        own?.waitsForDisk === true ? "disk" : "",
        ...(one.verdict === "not compared"
          ? ["", "", one.reason]
          : [one.ratio, margin(one.marginPercent), one.verdict === "within the margin" ? "" : `* ${one.verdict}`])
      ]
    }),
    [
      "µs is the median time of one item. The ratio compares neighbouring trials, so it can differ from that of the medians.",
      `Its margin comes from the variation between ${rounds} rounds in new processes, at 99% confidence.`,
      "* marks a difference that exceeds the margin. More --rounds narrow the margin."
    ].join("\n")
  )
  const ofOther = otherResults.map((result) => ({ ...result, variant: `${result.variant}, other checkout` }))
  printFootprints([...results, ...ofOther])
}
