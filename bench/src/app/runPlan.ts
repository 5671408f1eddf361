/** Measures the systems of one plan, one after the other, each in new processes and a new directory. */
import { mkdir, readFile, rm, writeFile } from "node:fs/promises"
import { loadavg } from "node:os"
import { join } from "node:path"
import { messageOf } from "@reefkv/wire"
import { median } from "../cluster/closedLoop.ts"
import type { Servers } from "../cluster/Servers.ts"
import { otherName } from "../cluster/systems.ts"
import { startTikv } from "../cluster/tikv.ts"
import { spawnChild } from "../process/child.ts"
import { endedChildrenCpuMs } from "../process/procfs.ts"
import { peersFolder } from "./peers.ts"
import { choosePorts, type Launcher, type Ports, startServer } from "./servers.ts"
import {
  isAboutClear,
  isAboutStream,
  isAfterWrites,
  isAged,
  isReefkv,
  isSql,
  type Plan,
  type RowName,
  type SystemName
} from "./suites.ts"
import type { Phase, Result, Task } from "./Task.ts"

export interface Setup extends Launcher, Pick<Task, "profileDirectory" | "reefkvModule" | "scale" | "seconds"> {
  /** The packages of the other checkouts. */
  readonly others: ReadonlyArray<Pick<Subject, "label"> & Pick<Task, "reefkvModule">>
  /** The systems that `others` applies to. Default: all. */
  readonly againstSystems?: ReadonlyArray<string> | undefined
  readonly rounds: number
  readonly directory: string
  readonly onProgress: (line: string) => void
}

interface Subject {
  readonly system: SystemName
  readonly name: string
  /** Whether it is ReefKV of another checkout. */
  readonly isOther: boolean
  /** Names that checkout, if there are several. */
  readonly label?: string | undefined
}

export interface SystemRun extends Subject {
  readonly results: ReadonlyArray<Result>
  /** Why a process or a server ended early. */
  readonly crashes: ReadonlyArray<string>
  /** For each phase, the CPU time of all its processes from their start to their exit. */
  readonly totalCpuMs?: Readonly<Record<string, number>>
}

export interface PlanRun {
  readonly plan: Plan
  readonly systems: ReadonlyArray<SystemRun>
  readonly loadAverageAfter: number
}

export const resultOf = (run: SystemRun, row: RowName): Result | undefined =>
  run.results.find((result) => result.row === row)

/** The life of one database. */
interface Pass {
  readonly phases: ReadonlyArray<Phase>
  readonly rows: ReadonlyArray<RowName>
  readonly size: number
}

const loadRows: ReadonlyArray<RowName> = ["load", "disk", "memory-load"]

const passesOf = ({ clearSize, rows, size, suite }: Plan): ReadonlyArray<Pass> => {
  if (suite === "hot-row" || suite === "order-entry") return rows.map((row) => ({ phases: [suite], rows: [row], size }))
  if (suite === "jobs" || suite === "inbox") return [{ phases: [suite], rows, size }]
  const others = rows.filter(
    (row) => ![isAboutClear, isAboutStream, isAfterWrites, isAged, isSql].some((is) => is(row))
  )
  const passes: ReadonlyArray<Pass> = [
    { phases: others.every((row) => loadRows.includes(row)) ? ["load"] : ["load", "use"], rows: others, size },
    { phases: ["load", "sql"], rows: rows.filter(isSql), size },
    { phases: ["load", "count"], rows: rows.filter(isAfterWrites), size },
    { phases: ["aged"], rows: rows.filter(isAged), size },
    { phases: ["stream"], rows: rows.filter(isAboutStream), size },
    { phases: ["load", "clear"], rows: rows.filter(isAboutClear), size: clearSize }
  ]
  return passes.filter((pass) => pass.rows.length > 0)
}

const runProgram = (task: Task, { node, program }: Launcher): Promise<void> =>
  spawnChild(`the phase ${task.phase}`, [...node, program, JSON.stringify(task)]).finished()

/** Runs one phase in a new process, while the system's server runs. */
export const runTask = async (task: Task, launcher: Launcher, ports: Ports): Promise<void> => {
  await using server = await startServer(task, launcher, ports)
  await runProgram({ ...task, server: server?.address }, launcher)
}

/** Like the other servers, TiKV starts again after the load. */
const runOnTikv = async (task: Task, launcher: Launcher, tikv: Servers): Promise<void> => {
  if (task.phase !== "load") await tikv.startAgain()
  await runProgram({ ...task, server: { pids: tikv.pids(), port: Number(tikv.address.split(":")[1]) } }, launcher)
  await tikv.kill()
}

const runSystem = async (plan: Plan, subject: Subject, reefkvModule: string, setup: Setup): Promise<SystemRun> => {
  const { name, system } = subject
  const dataDirectory = join(setup.directory, "data")
  const resultsFile = join(setup.directory, "results.jsonl")
  await writeFile(resultsFile, "")
  const ports = choosePorts(setup)
  const crashes: Array<string> = []
  const totalCpuMs: Record<string, number> = {}
  for (const { phases, rows, size } of passesOf(plan)) {
    await mkdir(dataDirectory)
    try {
      await using tikv = system === "tikv" ? await startTikv(1, dataDirectory) : undefined
      for (const phase of phases) {
        const task: Task = {
          phase,
          suite: plan.suite,
          system,
          name,
          rows,
          size,
          scale: setup.scale,
          seconds: setup.seconds,
          reefkvModule,
          peersFolder,
          dataDirectory,
          resultsFile,
          profileDirectory: isReefkv(system) ? setup.profileDirectory : undefined,
          server: undefined
        }
        const beforeMs = endedChildrenCpuMs(process.pid)
        await (tikv === undefined ? runTask(task, setup, ports) : runOnTikv(task, setup, tikv))
        const label = phase === "order-entry" ? rows.join() : phase
        totalCpuMs[label] = (totalCpuMs[label] ?? 0) + endedChildrenCpuMs(process.pid) - beforeMs
      }
    } catch (error) {
      // The results so far may have taken minutes, so they are still printed. The run fails afterwards.
      crashes.push(messageOf(error))
    }
    await rm(dataDirectory, { recursive: true, maxRetries: 10 })
  }
  const lines = (await readFile(resultsFile, "utf8")).split("\n").filter((line) => line !== "")
  return { ...subject, results: lines.map((line) => JSON.parse(line) as Result), crashes, totalCpuMs }
}

/** A failure in any round is the row's result. Timings are ordered by CPU time. */
const medianOf = (results: ReadonlyArray<Result>): Result | undefined => {
  const cost = (result: Result) =>
    result.kind === "size" ? result.bytes : result.kind === "failure" ? 0 : result.cpuMs
  return (
    results.find(({ kind }) => kind === "failure") ??
    results.toSorted((a, b) => cost(a) - cost(b))[Math.floor(results.length / 2)]
  )
}

/** Combines the rounds of one system. */
export const medianRun = (subject: Subject, rounds: ReadonlyArray<SystemRun>): SystemRun => {
  const byRow = Map.groupBy(
    rounds.flatMap(({ results }) => results),
    ({ row }) => row
  )
  const results = [...byRow.values()].flatMap((ofRow) => medianOf(ofRow) ?? [])
  const totals = rounds.flatMap((round) => Object.entries(round.totalCpuMs ?? {}))
  const byPhase = [...Map.groupBy(totals, ([phase]) => phase)]
  const totalCpuMs = Object.fromEntries(byPhase.map(([phase, all]) => [phase, median(all.map(([, ms]) => ms))]))
  return { ...subject, results, crashes: rounds.flatMap(({ crashes }) => crashes), totalCpuMs }
}

const subjectsOf = (system: SystemName, setup: Setup): ReadonlyArray<readonly [Subject, reefkvModule: string]> => [
  [{ system, name: system, isOther: false }, setup.reefkvModule],
  ...(isReefkv(system) && (setup.againstSystems?.includes(system) ?? true) ? setup.others : []).map(
    ({ label, reefkvModule }) => {
      const name = label === undefined ? otherName(system) : `${system}, ${label}`
      return [{ system, name, isOther: true, label }, reefkvModule] as const
    }
  )
]

export const runPlan = async (plan: Plan, setup: Setup): Promise<PlanRun> => {
  const subjects = plan.systems
    .flatMap((system) => subjectsOf(system, setup))
    .map(([subject, reefkvModule]) => ({ subject, reefkvModule, rounds: [] as Array<SystemRun> }))
  // The runs of the systems are interleaved, so that a change of the machine's load affects all of them.
  for (let round = 0; round < setup.rounds; round++) {
    for (const { reefkvModule, rounds, subject } of subjects) {
      const startMs = performance.now()
      rounds.push(await runSystem(plan, subject, reefkvModule, setup))
      setup.onProgress(`${plan.suite}, ${subject.name}: ${Math.round((performance.now() - startMs) / 1000)} s`)
    }
  }
  const systems = subjects.map(({ rounds, subject }) => medianRun(subject, rounds))
  return { plan, systems, loadAverageAfter: loadavg()[0] ?? 0 }
}
