/** Turns the results of one plan into tables. */
import { type Cell, table } from "../report.ts"
import { type PlanRun, resultOf, type SystemRun } from "./runPlan.ts"
import { isAboutClear, isReefkv, type RowName } from "./suites.ts"
import type { Result, Timing } from "./Task.ts"

interface Column {
  readonly title: string
  readonly cell: (row: RowName) => Cell
}

type Pair = readonly [own: SystemRun, compared: SystemRun]
type Figure = (result: Result | undefined) => number | undefined

const ofTiming =
  (figure: (timing: Timing) => number | undefined): Figure =>
  (result) =>
    result?.kind === "timing" ? figure(result) : undefined

const wallMs = ofTiming((timing) => timing.wallMs)
const cpuMs = ofTiming((timing) => timing.cpuMs)
const holdMs = ofTiming((timing) => timing.holdMs)
const writtenKb = ofTiming((timing) => timing.writtenBytes / 1000)
const megabytes: Figure = (result) => (result?.kind === "size" ? result.bytes / 1e6 : undefined)

const rounded = (value: number, digits: number): string =>
  Number.isFinite(value) ? value.toLocaleString("en-US", { maximumSignificantDigits: digits }) : "-"

export const duration = (ms: number): string => {
  if (ms < 1) return `${rounded(ms * 1000, 3)} µs`
  return ms < 1000 ? `${rounded(ms, 3)} ms` : `${rounded(ms / 1000, 3)} s`
}

const ratio = (figure: Figure, [above, below]: Pair, row: RowName): string =>
  rounded((figure(resultOf(above, row)) ?? Number.NaN) / (figure(resultOf(below, row)) ?? Number.NaN), 3)

const ownOf = ({ systems }: PlanRun) => systems.filter(({ isOther, system }) => isReefkv(system) && !isOther)

const isPeerOf = (own: SystemRun, { isOther, system }: SystemRun): boolean => {
  const isDefault = system === "reefkv" && !isOther
  if (own.system === "reefkv-trim") return isDefault
  return !isReefkv(system) || (own.system === "reefkv-rocksdb" && isDefault)
}

const withPeers = (run: PlanRun): ReadonlyArray<Pair> =>
  ownOf(run).flatMap((own) => run.systems.filter((peer) => isPeerOf(own, peer)).map((peer) => [own, peer] as const))

const withOthers = (run: PlanRun): ReadonlyArray<Pair> =>
  ownOf(run).flatMap((own) =>
    run.systems.filter(({ isOther, system }) => isOther && system === own.system).map((other) => [own, other] as const)
  )

const ratioTitle = ([own, compared]: Pair): string =>
  `${own.name} ÷ ${compared.isOther ? (compared.label ?? "the other") : compared.name}`

/** A table of the rows for which a system has an outcome of these kinds. */
const section = (
  { plan, systems }: PlanRun,
  heading: string,
  kinds: ReadonlyArray<Result["kind"]>,
  columns: ReadonlyArray<Column>
): ReadonlyArray<string> => {
  const rows = plan.rows.filter((row) => systems.some((run) => kinds.some((kind) => resultOf(run, row)?.kind === kind)))
  if (rows.length === 0 || columns.length === 0) return []
  const label = (row: RowName) =>
    isAboutClear(row) && plan.clearSize !== plan.size ? `${row} (${plan.clearSize.toLocaleString("en-US")})` : row
  const lines = rows.map((row) => [label(row), ...columns.map(({ cell }) => cell(row))])
  return [`${heading}\n${table(["row", ...columns.map(({ title }) => title)], lines)}`]
}

const figureColumns = (run: PlanRun, figure: Figure): ReadonlyArray<Column> =>
  run.systems.map((system) => ({ title: system.name, cell: (row) => figure(resultOf(system, row)) ?? "-" }))

const ratioColumns = (run: PlanRun, figure: Figure): ReadonlyArray<Column> =>
  [...withPeers(run), ...withOthers(run)].map((pair) => ({
    title: ratioTitle(pair),
    cell: (row) => ratio(figure, pair, row)
  }))

const timeCell = (result: Result | undefined): string => {
  if (result?.kind === "timing") return `${duration(result.wallMs)}; ${duration(result.cpuMs)}`
  return result?.kind === "failure" ? "failed" : "-"
}

const fasterTitle = ([own, other]: Pair, all: ReadonlyArray<Pair>): string =>
  `${all.every(([one]) => one === own) ? "" : `${own.name}: `}times faster${other.label === undefined ? "" : ` than ${other.label}`}`

const timeColumns = (run: PlanRun): ReadonlyArray<Column> => [
  ...run.systems.map((system): Column => ({ title: system.name, cell: (row) => timeCell(resultOf(system, row)) })),
  ...withPeers(run).map(
    (pair): Column => ({
      title: ratioTitle(pair),
      cell: (row) => `${ratio(wallMs, pair, row)}; ${ratio(cpuMs, pair, row)}`
    })
  ),
  ...withOthers(run).map(
    ([own, other], _, all): Column => ({
      title: fasterTitle([own, other], all),
      cell: (row) => ratio(cpuMs, [other, own], row)
    })
  )
]

/** Shows the work that a version has moved out of its rows, for example into the start or the close. */
const totalsSection = (run: PlanRun): ReadonlyArray<string> => {
  const pairs = withOthers(run)
  const systems = [...new Set(pairs.flat())]
  const phases = new Set(systems.flatMap(({ totalCpuMs }) => Object.keys(totalCpuMs ?? {})))
  if (phases.size === 0) return []
  const lines = Array.from(phases, (phase) => {
    const seconds = ({ totalCpuMs }: SystemRun) => (totalCpuMs?.[phase] ?? Number.NaN) / 1000
    return [phase, ...systems.map(seconds), ...pairs.map(([own, other]) => rounded(seconds(other) / seconds(own), 3))]
  })
  const header = ["phase", ...systems.map(({ name }) => name), ...pairs.map((pair) => fasterTitle(pair, pairs))]
  return [`total CPU time of all processes from start to exit, s\n${table(header, lines)}`]
}

const failedCalls = (failures: ReadonlyArray<string>): string => {
  const counts = [...Map.groupBy(failures, (reason) => reason)].map(([reason, all]) => `${all.length} ${reason}`)
  return counts.join(", ") || "0"
}

const contentionTable = ({ plan, systems }: PlanRun): string =>
  table(
    ["system", "failed calls", "smallest share, %", "calls a second", "CPU time of a call", "longest call"],
    systems.flatMap((run) =>
      plan.rows.flatMap((row) => {
        const [result, isGrouped] = [resultOf(run, row), row === "hot-row-grouped"]
        const name = isGrouped ? `${run.name}, groupCommit` : run.name
        if (result?.kind !== "contention") return isGrouped ? [] : [[name, "-", "-", "-", "-", "-"]]
        const { failures, longestMs, perSecond, shareMin } = result
        return [[name, failedCalls(failures), shareMin * 100, perSecond, duration(result.cpuMs), duration(longestMs)]]
      })
    )
  )

export const tablesOf = (run: PlanRun): string => {
  const { size, suite } = run.plan
  const load = `load average ${run.loadAverageAfter.toFixed(1)}`
  if (suite === "hot-row") return `one hot row, 4 processes of 12 callers; ${load}\n${contentionTable(run)}`
  const subject = `${suite}, ${size.toLocaleString("en-US")} ${suite === "jobs" ? "waiting jobs" : suite === "inbox" ? "tickets" : "orders"}`
  const byCpu = withOthers(run).length > 0 ? ", and times faster by CPU time" : ""
  const times = section(
    run,
    `${subject}: "wall; CPU" of one operation${byCpu}; ${load}`,
    ["timing", "failure"],
    timeColumns(run)
  )
  // With a server, the calling process says little about these.
  if (suite !== "embedded") return [...times, ...totalsSection(run)].join("\n\n")
  const compared = (figure: Figure) => [...figureColumns(run, figure), ...ratioColumns(run, figure)]
  return [
    ...times,
    ...section(run, "KB written by one operation", ["timing"], compared(writtenKb)),
    ...section(run, "longest hold of the event loop, ms", ["timing"], figureColumns(run, holdMs)),
    ...section(run, "disk space and peak memory, MB", ["size"], compared(megabytes)),
    ...totalsSection(run)
  ].join("\n\n")
}
