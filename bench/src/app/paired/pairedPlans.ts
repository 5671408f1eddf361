/** The rows that can be paired, and how each is cut into slices. */
import { sized } from "../../tiny.ts"
import { type Choice, isNode, isReefkv, type Plan, plansOf, type RowName, type SystemName } from "../suites.ts"

export interface Pairing {
  /** The slices of a row before its measurement. */
  readonly warmUp: number
  readonly slices: number
  readonly plantPercent: number
}

/** Fewer slices say nothing about their own noise. */
export const slicesMin = 6

export const pairedDefaults = { warmUp: sized(48, 1), slices: sized(96, slicesMin) } as const

/** The calls of one slice in an embedded store: about 5 ms of work, but at least one call for each caller. */
const callsPerSlice: Partial<Record<RowName, number | "scan">> = {
  get: 100,
  "get-32": 128,
  "get-hot": 300,
  "get-10": 12,
  "get-unique": 50,
  "get-unique-hot": 150,
  "newest-20": 6,
  "newest-20-hot": 12,
  count: 4,
  "count-index": 4,
  "page-offset": 2,
  "scan-filter": "scan",
  "scan-find": "scan",
  "scan-all": "scan",
  "sort-20": "scan",
  "admin-list": "scan",
  sum: "scan",
  group: "scan",
  insert: 24,
  "insert-32": 32,
  update: 20,
  "update-32": 32,
  checkout: 14,
  "checkout-32": 32,
  "hot-row-32": 32,
  "get-put-32": 32,
  send: 24,
  "send-32": 64,
  "drain-1x1": 12,
  "drain-1x32": 64,
  counts: 4,
  "terminals-1": 6,
  "terminals-10": 20
}

/** A single call to a server costs about this many embedded ones. */
const serverCost = 4

/** A scan cannot be cut, so it takes the place of this many slices. */
const slicesPerScan = 4

export const canPair = (row: RowName): boolean => row in callsPerSlice

const hasServer = (system: SystemName): boolean => isNode(system) || system === "reefkv-guest"

export interface Slicing extends Pick<Pairing, "slices" | "warmUp"> {
  readonly calls: number
}

export const slicingOf = (row: RowName, system: SystemName, scale: number, { slices, warmUp }: Pairing): Slicing => {
  const calls = callsPerSlice[row]
  if (calls === undefined) throw new Error(`${row} cannot be paired`)
  if (calls === "scan") {
    const fewer = (count: number) => Math.ceil(count / slicesPerScan)
    return { calls: Math.ceil(scale), warmUp: fewer(warmUp), slices: Math.max(slicesMin, fewer(slices)) }
  }
  if (!hasServer(system)) return { calls: Math.ceil(calls * scale), warmUp, slices }
  const cost = row.endsWith("32") ? 1 : serverCost
  // A server keeps its real clock, so its slices vary more.
  return { calls: Math.ceil((calls * scale) / cost), warmUp, slices: 2 * slices }
}

const pairableRows = `these can: ${Object.keys(callsPerSlice).join(", ")}`

/** Each plan has one system. Fails if a flag names a row or a system that cannot be paired. */
export const pairedPlansOf = (choice: Choice): ReadonlyArray<Plan> => {
  const row = choice.rows?.find((one) => !canPair(one))
  if (row !== undefined) throw new Error(`--rows: ${row} cannot be paired; ${pairableRows}`)
  const peer = choice.systems?.find((one) => !isReefkv(one))
  if (peer !== undefined) throw new Error(`--systems: ${peer} cannot be paired, because it is no version of ReefKV`)
  const plans = plansOf(choice).flatMap((plan) =>
    plan.systems.filter(isReefkv).map((system) => ({ ...plan, systems: [system] }))
  )
  if (plans.some(({ rows }) => rows.some(canPair))) return plans
  throw new Error(`--suites: no row of ${choice.suites.join(", ")} can be paired; ${pairableRows}`)
}
