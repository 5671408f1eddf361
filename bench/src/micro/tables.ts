/** The output of `bench micro`. */
import { type Cell, table } from "../report.ts"
import type { Compared } from "./against.ts"
import { type Row, titleOf } from "./Runner.ts"
import { type MicroResult, samplesMin } from "./results.ts"

const print = (header: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<Cell>>, legend: string): void => {
  if (rows.length > 0) console.log(`\n${table(header, rows)}\n\n${legend}`)
}

const percent = (value: number | undefined): string => (value === undefined ? "-" : `${value.toFixed(0)}%`)
const margin = (value: number): string => (value < 1000 ? `±${value.toFixed(1)}%` : "over 1000%")

export const printResults = (results: ReadonlyArray<MicroResult>): void => {
  print(
    ["benchmark", "item", "µs", "per second", "margin", "samples", "CPU", "blocked", "waits for"],
    results.map((result) => [
      titleOf(result),
      result.unit,
      result.p50Micros,
      result.itemsPerSecond,
      margin(result.marginPercent),
      result.samples.toLocaleString("en-US"),
      percent(result.cpuPercent),
      percent(result.blockedPercent),
      result.waitsForDisk ? "disk" : ""
    ]),
    [
      "µs is the median time of one item. The rate comes from the mean, so it includes the calls that stall.",
      `The margin of error is that of the mean, at 95% confidence. A sample is one call, and a row has at least ${samplesMin}.`,
      "CPU is the time of all threads, as a share of the wall time. Blocked is the share in which the calling thread",
      "waited for the disk or for another thread. If the two add up to much less than 100%, the machine was busy."
    ].join("\n")
  )
  printSideBySide(results.filter(({ variant }) => variant !== ""))
  printFootprints(results)
}

const printSideBySide = (results: ReadonlyArray<MicroResult>): void => {
  const variants = [...new Set(results.map(({ variant }) => variant))]
  if (variants.length < 2) return
  const rows = Array.from(
    Map.groupBy(results, ({ name }) => name),
    ([name, row]) => [
      name,
      row[0]?.unit,
      ...variants.flatMap((variant) => {
        const result = row.find((one) => one.variant === variant)
        return [result?.p50Micros, result?.itemsPerSecond]
      })
    ]
  )
  const header = variants.flatMap((variant) => [`${variant} µs`, "per second"])
  print(["benchmark", "item", ...header], rows, "These are the engines' figures from above, side by side.")
}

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
