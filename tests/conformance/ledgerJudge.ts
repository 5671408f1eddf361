/**
 * Judges the record of a run of ledger.ts. Each transaction writes keys that no other one writes, so its keys show
 * whether it is committed. A *fault* is a broken promise. A *gap* is something that the run has not tested.
 */

/** The options that a writer turns on. */
export const commits = ["2pc", "async", "1pc", "async+1pc"] as const
export const lockings = ["optimistic", "pessimistic"] as const
/** The keys of the last shape are on both sides of a border that splits create and merges remove. */
export const shapes = ["one key", "one region", "several regions", "changing regions"] as const
export type Shape = (typeof shapes)[number]

/** In the healthy phase transactions have no conflicts, and none may fail. */
export const disturbancesOf = {
  healthy: ["split", "read of the past", "far read"],
  disturbed: [
    "split",
    "read of the past",
    "far read",
    "merge",
    "leader transfer",
    "kill and restart",
    "stop and restart"
  ]
} as const
export type Phase = keyof typeof disturbancesOf
export const phases = Object.keys(disturbancesOf) as ReadonlyArray<Phase>

export interface Offers {
  readonly commits: ReadonlyArray<(typeof commits)[number]>
  readonly lockings: ReadonlyArray<(typeof lockings)[number]>
  /** The client can fall back to two phases, so its writer names the protocol of each acknowledged commit. */
  readonly namesProtocol?: boolean
}

export interface Mode {
  readonly client: string
  readonly commit: (typeof commits)[number]
  readonly locking: (typeof lockings)[number]
  readonly namesProtocol: boolean
}

export const outcomes = ["acknowledged", "failed", "undetermined"] as const
export interface Answer {
  readonly outcome: (typeof outcomes)[number]
  /** The error or the protocol. */
  readonly detail: string
}

interface Period {
  readonly phase: Phase
  readonly beganMs: number
  readonly endedMs: number
}

export interface Write {
  readonly keys: ReadonlyArray<string>
  readonly value: string
}

export interface Entry extends Write, Answer, Period {
  readonly mode: Mode
  readonly shape: Shape
}

/** It is recorded only after its effect was observed. */
export interface Disturbance extends Period {
  readonly kind: (typeof disturbancesOf)[Phase][number]
}

export type Values = ReadonlyMap<string, string | undefined>

export interface PastRead {
  /** The timestamp was requested after this time. */
  readonly beganMs: number
  readonly values: Values
  /** The same keys at the same timestamp, after the run. */
  readonly repeated: Values
}

export interface Run {
  readonly entries: ReadonlyArray<Entry>
  readonly disturbances: ReadonlyArray<Disturbance>
}

export interface Reads {
  /** All keys, after the last answer. */
  readonly final: Values
  readonly past: ReadonlyArray<PastRead>
}

export interface Verdict {
  readonly mode: Mode
  readonly totals: Readonly<Record<Answer["outcome"], number>>
  /** At most one for each transaction. */
  readonly faults: ReadonlyArray<{ readonly kind: Fault; readonly entry: Entry }>
  readonly gaps: ReadonlyArray<string>
  /** It explains the gaps of a client that has stopped working. */
  readonly lastError: string | undefined
}

const faultColumns = {
  "acknowledged, but lost": "lost",
  "failed, but visible": "other",
  "partly visible": "other",
  "wrong in a read of the past": "other",
  "not acknowledged in a healthy cluster": "refused"
} as const
type Fault = keyof typeof faultColumns

/** The names that client-go gives to the protocols that a mode must have used. */
const protocolsOf = { "2pc": ["2pc"], async: ["async_commit"], "1pc": ["1pc"], "async+1pc": ["async_commit", "1pc"] }

const visibility = ({ keys, value }: Write, values: Values): "all" | "nothing" | "part" => {
  if (keys.every((key) => values.get(key) === value)) return "all"
  return keys.every((key) => values.get(key) === undefined) ? "nothing" : "part"
}

const faultOf = (entry: Entry, { final, past }: Reads): Fault | undefined => {
  const atEnd = visibility(entry, final)
  const isAcknowledged = entry.outcome === "acknowledged"
  if (isAcknowledged && atEnd !== "all") return "acknowledged, but lost"
  if (entry.outcome === "failed" && atEnd !== "nothing") return "failed, but visible"
  if (atEnd === "part") return "partly visible"
  for (const { beganMs, repeated, values } of past) {
    if (!entry.keys.every((key) => values.has(key))) continue
    const then = visibility(entry, values)
    const isRight = then === "nothing" ? !(isAcknowledged && entry.endedMs < beganMs) : then === atEnd
    if (!isRight || then !== visibility(entry, repeated)) return "wrong in a read of the past"
  }
  return entry.phase === "healthy" && !isAcknowledged ? "not acknowledged in a healthy cluster" : undefined
}

export const gapsOf = (mode: Mode, phase: Phase, { disturbances, entries }: Run): ReadonlyArray<string> => {
  const ofClient = entries.filter((entry) => entry.mode.client === mode.client && entry.phase === phase)
  const own = ofClient.filter((entry) => entry.mode === mode)
  const acknowledged = own.filter(({ outcome }) => outcome === "acknowledged")
  const gaps: Array<string> = []
  for (const shape of shapes) {
    if (!acknowledged.some((entry) => entry.shape === shape)) gaps.push(`no acknowledged commit with ${shape}`)
  }
  for (const protocol of mode.namesProtocol ? protocolsOf[mode.commit] : []) {
    if (!acknowledged.some(({ detail }) => detail === protocol)) gaps.push(`no commit that used ${protocol}`)
  }
  for (const kind of disturbancesOf[phase]) {
    const isTested = ({ beganMs, endedMs }: Period): boolean =>
      own.some((entry) => entry.beganMs < endedMs && entry.endedMs > beganMs) &&
      acknowledged.some((entry) => entry.beganMs > endedMs)
    if (!disturbances.some((one) => one.kind === kind && one.phase === phase && isTested(one))) {
      gaps.push(`no ${kind} during a transaction and before an acknowledged one`)
    }
  }
  if (phase === "disturbed" && !ofClient.some(({ outcome }) => outcome === "failed")) {
    gaps.push("no definite failure of this client")
  }
  return gaps.map((gap) => `${phase} phase: ${gap}`)
}

export const judge = (mode: Mode, run: Run, reads: Reads): Verdict => {
  const totals = { acknowledged: 0, failed: 0, undetermined: 0 }
  const faults: Array<Verdict["faults"][number]> = []
  for (const entry of run.entries) {
    if (entry.mode !== mode) continue
    totals[entry.outcome]++
    const kind = faultOf(entry, reads)
    if (kind !== undefined) faults.push({ kind, entry })
  }
  const lastError = run.entries.findLast((entry) => entry.mode === mode && entry.outcome !== "acknowledged")?.detail
  return { mode, totals, faults, lastError, gaps: phases.flatMap((phase) => gapsOf(mode, phase, run)) }
}

const detailCharactersMax = 400

/** A table of totals, and then the gaps and one example for each kind of fault. */
export const reportOf = (verdicts: ReadonlyArray<Verdict>): string => {
  const nameOf = ({ client, commit, locking }: Mode): string => `${client} ${commit} ${locking}`
  const columns = ["lost", "refused", "other"]
  const row = (name: string, cells: ReadonlyArray<string | number>): string =>
    name.padEnd(40) + cells.map((cell) => String(cell).padStart(13)).join("")
  const table = verdicts.map(({ faults, mode, totals }) =>
    row(nameOf(mode), [
      ...outcomes.map((outcome) => totals[outcome]),
      ...columns.map((column) => faults.filter(({ kind }) => faultColumns[kind] === column).length)
    ])
  )
  const failures = verdicts.flatMap(({ faults, gaps, lastError = "none", mode }) => {
    const examples = Array.from(Map.groupBy(faults, ({ kind }) => kind).values(), (same) => {
      const { entry, kind } = same[0]!
      const answer = `${entry.outcome} ${entry.detail.slice(0, detailCharactersMax)}`
      return `${same.length} ${kind}, such as ${entry.keys.join(" ")} in the ${entry.phase} phase: ${answer}`
    })
    const explanation = gaps.length === 0 ? [] : [`the last error: ${lastError.slice(0, detailCharactersMax)}`]
    return [...examples, ...gaps, ...explanation].map((text) => `FAIL ${nameOf(mode)}: ${text}`)
  })
  return [row("", [...outcomes, ...columns]), ...table, ...failures].join("\n")
}
