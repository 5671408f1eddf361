/** Checks the options of `simulate`, and fills in their defaults. */
import { checkOptions } from "@reefkv/client"
import { clusterLeaseMs, errorIn, millisOf, shown } from "@reefkv/database"
import type { Cluster } from "@reefkv/sim"
import type { CommonOptions } from "../open/CommonOptions.ts"
import type { FaultOptions, ProcessFunction, SimulateOptions } from "./SimulateOptions.ts"

/** The kinds of faults that are on by default. */
export type FaultKind = Exclude<keyof FaultOptions, "lateRequests">
export const faultKinds: ReadonlyArray<FaultKind> = [
  "lostAnswers",
  "kills",
  "pauses",
  "conflicts",
  "partitions",
  "cluster",
  "clocks"
]

export type Named<State> = ReadonlyArray<readonly [name: string, main: ProcessFunction<State>]>

/** What every seed runs. */
export interface Plan<State> {
  readonly state: () => State
  readonly setup: ProcessFunction<State> | undefined
  readonly processes: Named<State>
  readonly workers: Named<State>
  readonly check: ProcessFunction<State> | undefined
  readonly faults: ReadonlyArray<FaultKind>
  readonly hasLateRequests: boolean
  readonly options: CommonOptions
  readonly timeLimitMs: number
  /** The lease time; see `DatabaseOptions`. Only ReefKV's own workloads change it. */
  readonly leaseMs: number
  /**
   * True for a user's application, and false for the workloads that test ReefKV itself. Those workloads skip the faults
   * that only find mistakes in applications, and their regions may split inside a collection.
   */
  readonly isOfUser: boolean
  /** If true, all skewed clocks are behind by the same amount. See `runAndBlameClocks`. */
  readonly doWrongClocksAgree?: boolean
  /**
   * Called with the cluster before `setup`. ReefKV's own workloads use it to observe the cluster and to split its
   * regions.
   */
  readonly onCluster?: (cluster: Cluster) => void
}

/** The most processes and workers together. A simulated network has room for about 4,000 hosts. */
const processesMax = 1_000
const defaultSeeds = 20

const optionNames = [
  "seeds",
  "firstSeed",
  "seed",
  "state",
  "setup",
  "processes",
  "workers",
  "check",
  "faults",
  "options",
  "timeLimit"
]

export const asyncStateProblem =
  "state must return the state itself, and not a promise. Load your data before simulate, or fill the state in setup"

const wrong = (problem: string) => errorIn("simulate", problem)

export const planOf = <State>(given: SimulateOptions<State>): Plan<State> => {
  checkOptions("simulate", given, optionNames)
  const { check, faults = true, options = {}, setup, state, timeLimit = "5m" } = given
  for (const [name, value] of Object.entries({ state, setup, check })) {
    if (value !== undefined) checkFunction(name, value)
  }
  if (Object.prototype.toString.call(state) === "[object AsyncFunction]") throw wrong(asyncStateProblem)
  const processes = namedFunctions("processes", given.processes)
  const workers = namedFunctions("workers", given.workers ?? {})
  const count = processes.length + workers.length
  if (count === 0 || count > processesMax) {
    throw wrong(`there must be between 1 and ${processesMax} processes and workers, got ${count}`)
  }
  const twice = workers.find(([name]) => Object.hasOwn(given.processes, name))
  if (twice !== undefined) throw wrong(`${shown(twice[0])} is the name of a process and of a worker`)
  checkDatabaseOptions(options)
  return {
    // Without the option, the type of the state is undefined.
    state: state ?? (() => undefined as State),
    setup,
    processes,
    workers,
    check,
    faults: enabledFaults(faults),
    hasLateRequests: typeof faults !== "boolean" && isOn(faults, "lateRequests", false),
    options,
    timeLimitMs: millisOf("simulate: timeLimit", timeLimit),
    leaseMs: clusterLeaseMs,
    isOfUser: true
  }
}

export const seedsOf = (
  { firstSeed = 1, seed, seeds = defaultSeeds }: Pick<SimulateOptions, "firstSeed" | "seed" | "seeds">,
  variable: string | undefined
): { readonly first: number; readonly count: number } => {
  const range = { first: wholeNumber("firstSeed", firstSeed, 0), count: wholeNumber("seeds", seeds, 1) }
  if (seed !== undefined) return { first: wholeNumber("seed", seed, 0), count: 1 }
  if (variable === undefined || variable === "") return range
  return { first: wholeNumber("REEFKV_SEED", /^\d+$/.test(variable) ? Number(variable) : variable, 0), count: 1 }
}

const wholeNumber = (name: string, value: unknown, least: number): number => {
  if (typeof value === "number" && Number.isSafeInteger(value) && value >= least) return value
  throw wrong(`${name} must be an integer of at least ${least}, got ${shown(value)}`)
}

const checkFunction = (name: string, value: unknown): void => {
  if (typeof value !== "function") throw wrong(`${name} must be a function, got ${shown(value)}`)
}

const namedFunctions = <State>(option: string, given: SimulateOptions<State>["processes"]): Named<State> => {
  if (Object.prototype.toString.call(given) !== "[object Object]") {
    throw wrong(`${option} must be an object like { ada: async (db) => … }, got ${shown(given)}`)
  }
  const named = Object.entries(given)
  for (const [name, main] of named) checkFunction(`${option}.${name}`, main)
  return named
}

const checkDatabaseOptions = (options: CommonOptions): void => {
  checkOptions("simulate: options", options, ["isolation", "onEvent", "timeoutMs"])
  const { isolation, onEvent, timeoutMs } = options
  if (isolation !== undefined && isolation !== "snapshot" && isolation !== "serializable") {
    throw wrong(`options.isolation must be "snapshot" or "serializable", got ${shown(isolation)}`)
  }
  if (onEvent !== undefined) checkFunction("options.onEvent", onEvent)
  if (timeoutMs !== undefined && !(typeof timeoutMs === "number" && timeoutMs > 0)) {
    throw wrong(`options.timeoutMs must be a positive number, got ${shown(timeoutMs)}`)
  }
}

const enabledFaults = (faults: FaultOptions | boolean): ReadonlyArray<FaultKind> => {
  if (typeof faults === "boolean") return faults ? faultKinds : []
  checkOptions("simulate: faults", faults, [...faultKinds, "lateRequests"])
  return faultKinds.filter((kind) => isOn(faults, kind, true))
}

const isOn = (faults: FaultOptions, kind: keyof FaultOptions, byDefault: boolean): boolean => {
  const value = faults[kind] ?? byDefault
  if (typeof value !== "boolean") throw wrong(`faults.${kind} must be true or false, got ${shown(value)}`)
  return value
}
