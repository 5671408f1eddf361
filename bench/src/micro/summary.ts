/** The main table of `bench micro`: a row for each operation, a column for each engine, and whether they can be ranked. */
import { table } from "../report.ts"
import { type Ranking, rankingOf, tieMarginPercentMax } from "./ranking.ts"
import type { Measured } from "./sideBySide.ts"

/** Above this share of the time without a core, other programs have disturbed the run. */
const waitingPercentMax = 20

const marks: Readonly<Record<Ranking, string>> = { ranked: "", tied: "=", "too noisy": "?" }

export const timeText = ({ p50Micros: micros }: Measured): string =>
  micros < 100 ? micros.toPrecision(3) : micros.toFixed(0)

/** Rounds up, so that a margin never looks narrower than it is. */
export const marginText = ({ p50MarginPercent: percent }: Measured): string =>
  percent <= 999 ? `±${Math.ceil(percent)}%` : ">999%"

const ratioText = (ratio: number): string => `${ratio.toFixed(ratio < 9.95 ? 1 : 0)}×`

/** Aligns the parts of the cells of one column. */
const aligned = (cells: ReadonlyArray<ReadonlyArray<string> | undefined>): ReadonlyArray<string> => {
  const widthOf = (part: number): number => Math.max(...cells.map((cell) => cell?.[part]?.length ?? 0))
  return cells.map((cell) => cell?.map((text, part) => text.padStart(widthOf(part))).join(" ") ?? "-")
}

const verdictOf = (rankings: ReadonlyArray<Ranking>): ReadonlyArray<string> => {
  const count = (wanted: Ranking): number => rankings.filter((ranking) => ranking === wanted).length
  const noisy = count("too noisy")
  return [
    ...(count("tied") === 0
      ? []
      : [`= Some engines are equally fast, within margins of at most ${tieMarginPercentMax}%.`]),
    noisy === 0
      ? "The rounds agree well enough to rank the engines."
      : `? Too noisy to rank all engines in ${noisy} of ${rankings.length} rows. Try an idle machine, or a longer --time.`
  ]
}

const busyNote = (results: ReadonlyArray<Measured>): ReadonlyArray<string> => {
  const waiting = results.flatMap(({ blockedPercent, cpuPercent }) =>
    blockedPercent === undefined ? [] : [Math.max(0, 100 - blockedPercent - cpuPercent)]
  )
  const percent = waiting.reduce((sum, one) => sum + one, 0) / waiting.length
  return percent > waitingPercentMax
    ? [
        `The machine was busy: the engines waited for a core ${percent.toFixed(0)}% of the time, so their times are too high.`
      ]
    : []
}

/** `headings` has the name of each engine's column, by its variant. */
export const summaryOf = (results: ReadonlyArray<Measured>, headings: ReadonlyMap<string, string>): string => {
  const rows = [...Map.groupBy(results, ({ label }) => label)]
  const isComparison = rows.some(([, row]) => row.length > 1)
  const columns = Array.from(headings.keys(), (variant) =>
    aligned(
      rows.map(([, row]) => {
        const own = row.find((one) => one.variant === variant)
        if (own === undefined) return undefined
        const fastest = Math.min(...row.map(({ p50Micros }) => p50Micros))
        return [timeText(own), marginText(own), ...(isComparison ? [ratioText(own.p50Micros / fastest)] : [])]
      })
    )
  )
  const rankings = rows.map(([, row]) => rankingOf(row))
  return [
    `Median µs per key or entry${isComparison ? ", ± its margin, and × the time of the fastest engine" : ", and ± its margin"}. Lower is better.`,
    "",
    table(
      ["  operation", ...headings.values()],
      rows.map(([label], i) => [marks[rankings[i]!].padEnd(2) + label, ...columns.map((column) => column[i])])
    ),
    "",
    ...(isComparison ? verdictOf(rankings) : []),
    ...busyNote(results)
  ].join("\n")
}
