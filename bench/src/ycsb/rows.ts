/** Divides the load into rounds, and combines the rounds of a workload. */
import { median } from "../cluster/closedLoop.ts"
import type { YcsbRun } from "./goYcsb.ts"

export interface Round extends YcsbRun {
  readonly serverCpuSeconds: number
  /** The servers' CPU time from the end of the round until they are quiet. */
  readonly deferredCpuSeconds: number
  /** The CPU time of the other systems' idle servers during the round. */
  readonly othersCpuSeconds: number
  readonly residentMb: number
  readonly anonymousMb: number
  readonly diskMb: number
}

/** go-ycsb refuses a part with fewer records than threads. */
export const loadParts = (records: number, rounds: number, threads: number) => {
  const length = Math.max(1, Math.min(rounds, Math.floor(records / threads)))
  const startOf = (part: number) => Math.floor((part * records) / length)
  return Array.from({ length }, (_, i) => ({ insertstart: startOf(i), insertcount: startOf(i + 1) - startOf(i) }))
}

export const rowOf = (workload: string, system: string, rounds: ReadonlyArray<Round>) => {
  const sum = (field: keyof Round) => rounds.reduce((total, round) => total + round[field], 0)
  const max = (field: keyof Round) => Math.max(...rounds.map((round) => round[field]))
  // The parts of the load meet different amounts of data, so no part is typical.
  const ratio = (above: keyof Round, below: keyof Round) =>
    workload === "load" ? sum(above) / sum(below) : median(rounds.map((round) => round[above] / round[below]))
  return {
    workload,
    system,
    opsPerSecond: ratio("done", "seconds"),
    serverCpuMicros: 1e6 * ratio("serverCpuSeconds", "done"),
    clientCpuMicros: 1e6 * ratio("clientCpuSeconds", "done"),
    conflicts: sum("conflicts"),
    failed: sum("failed"),
    p99Ms: median(rounds.map(({ p99Ms }) => p99Ms)),
    // A median would drop the round with the compaction.
    totalServerCpuMicros: (1e6 * (sum("serverCpuSeconds") + sum("deferredCpuSeconds"))) / sum("done"),
    residentMb: max("residentMb"),
    anonymousMb: max("anonymousMb"),
    diskMb: rounds.at(-1)?.diskMb,
    othersCpuPercent: (100 * sum("othersCpuSeconds")) / sum("seconds"),
    rounds
  }
}

export type Row = ReturnType<typeof rowOf>
