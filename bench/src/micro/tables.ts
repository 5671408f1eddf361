/** The further tables of `bench micro`. summary.ts has the main one. */
import { type Cell, table } from "../report.ts"
import type { Compared } from "./against.ts"
import { type Row, titleOf } from "./Runner.ts"
import type { MicroResult } from "./results.ts"
import type { Measured } from "./sideBySide.ts"
import { marginText, timeText } from "./summary.ts"

const print = (header: ReadonlyArray<string>, rows: ReadonlyArray<ReadonlyArray<Cell>>, legend?: string): void => {
  if (rows.length > 0) console.log(`\n${table(header, rows)}${legend === undefined ? "" : `\n\n${legend}`}`)
}

const percent = (value: number | undefined): string => (value === undefined ? "-" : `${value.toFixed(0)}%`)
const margin = (value: number): string => (value < 1000 ? `±${value.toFixed(1)}%` : "over 1000%")

export const printWithoutEngine = (results: ReadonlyArray<Measured>): void =>
  print(
    ["operation without an engine", "item", "median µs per item", "margin of the median"],
    results.map((result) => [result.name, result.unit, timeText(result), marginText(result)])
  )

export const printDetails = (results: ReadonlyArray<MicroResult>): void =>
  print(
    [
      "operation",
      "item",
      "mean µs/item",
      "margin of mean",
      "mean items/s",
      "p99 µs/call",
      "calls",
      "CPU",
      "blocked",
      "waits for"
    ],
    results.map((result) => [
      titleOf(result),
      result.unit,
      result.meanMicros,
      margin(result.marginPercent),
      result.itemsPerSecond,
      result.callP99Micros,
      result.calls.toLocaleString("en-US"),
      percent(result.cpuPercent),
      percent(result.blockedPercent),
      result.waitsForDisk ? "disk" : ""
    ]),
    [
      "Unlike the median, the mean includes the calls that stall. Its margin is tinybench's, at 95% confidence.",
      "CPU is the time of all threads, as a share of the wall time. Blocked is the share in which the calling thread",
      "waited for the disk or for another thread. If the two add up to much less than 100%, the machine was busy."
    ].join("\n")
  )

export const printFootprints = (results: ReadonlyArray<MicroResult>): void =>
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
    [
      "benchmark",
      "item",
      "this median µs",
      "other median µs",
      "samples",
      "waits for",
      "this ÷ other",
      "margin of ratio",
      "this is"
    ],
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
      "The times are per item. The ratio compares neighbouring trials, so it can differ from that of the medians.",
      `Its margin comes from the variation between ${rounds} rounds in new processes, at 99% confidence.`,
      "* marks a difference that exceeds the margin. More --rounds narrow the margin."
    ].join("\n")
  )
  const ofOther = otherResults.map((result) => ({ ...result, variant: `${result.variant}, other checkout` }))
  printFootprints([...results, ...ofOther])
}
