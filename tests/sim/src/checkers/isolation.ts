/**
 * Checks that transactions had snapshot isolation or were strictly serializable, from what they have read and written.
 *
 * Transactions append unique values to lists and read lists. A list shows in which order its values were written, so the reads
 * of one transaction show which others committed before its snapshot:
 *
 *   ww  A's value is before B's value in a list                        A committed before B began
 *   wr  B has read A's value                                           A committed before B began
 *   rt  A had ended when B was called                                  A committed before B began
 *   rw  A has read a list in which B's value is missing                A began before B committed
 *
 * A cycle of these is a contradiction, unless it has two `rw` in a row: that is write skew, which snapshot isolation allows.
 * A serializable transaction happens at one instant, so each of the four means "A happened before B", and no cycle is allowed.
 *
 * Source: Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental Observations" (2020), with the names of
 * Adya's thesis (1999) for the anomalies. The rule for cycles: Cerone and Gotsman, "Analysing Snapshot Isolation" (2016).
 */
import type { Isolation } from "@reefkv/client"
import { type Dependency, shortestCircle } from "./dependencyCircles.ts"

export type Step =
  | { readonly type: "append"; readonly key: string; readonly value: string }
  /** The whole list. A key that does not exist is an empty list. */
  | { readonly type: "read"; readonly key: string; readonly values: ReadonlyArray<string> }

export interface TransactionRecord {
  readonly name: string
  /** Positions in one order of all calls and returns. */
  readonly called: number
  readonly returned: number
  /**
   * `failed`: it has certainly written nothing. `unknown`: it may have committed, or may commit later. `undetermined`: it
   * may have committed, but not after its return, so each transaction that is called later sees its final outcome.
   */
  readonly outcome: "committed" | "failed" | "undetermined" | "unknown"
  readonly steps: ReadonlyArray<Step>
}

export interface Anomaly {
  /**
   * The anomaly's name in the literature, such as `G0` or `G1a`. The suffix `-realtime` means that the proof needs the
   * order of calls and returns.
   */
  readonly name: string
  readonly story: string
}

/** A list that a transaction has read, without the values that the transaction appended itself. */
interface Read {
  readonly txn: TransactionRecord
  readonly key: string
  readonly values: ReadonlyArray<string>
}
interface Append {
  readonly txn: TransactionRecord
  readonly key: string
  /**
   * True if this is the transaction's last append to this key. Other transactions must never see an earlier append at
   * the end of a list.
   */
  readonly isLast: boolean
}

/** The first anomaly that the history proves. Values must be unique. */
export const findAnomaly = (
  history: ReadonlyArray<TransactionRecord>,
  isolation: Isolation = "snapshot"
): Anomaly | undefined => {
  const reads: Array<Read> = []
  for (const txn of history) {
    const anomaly = addReads(txn, reads)
    if (anomaly !== undefined) return anomaly
  }
  const appends = appendsOf(history)
  for (const read of reads) {
    const anomaly = wrongValues(read, appends)
    if (anomaly !== undefined) return anomaly
  }
  const lists = new Map<string, Read>()
  for (const read of reads) {
    const longest = lists.get(read.key)
    if (longest === undefined || longest.values.length < read.values.length) lists.set(read.key, read)
  }
  for (const read of reads) {
    const longest = lists.get(read.key) as Read
    const at = read.values.findIndex((value, i) => longest.values[i] !== value)
    if (at < 0) continue
    const both = [read, longest]
    const involved = new Set(both.flatMap(({ txn, values }) => [txn, appends.get(values[at] ?? "")?.txn ?? txn]))
    const story = `${both.map(showRead).join(", and ")}: one must be the beginning of the other, so a value was lost`
    return { name: "incompatible order", story: [story, ...[...involved].map(showTransaction)].join("\n  ") }
  }
  const seen = new Set([...lists.values()].flatMap(({ values }) => values.map((value) => appends.get(value)?.txn)))
  const ended = history.filter((txn) => txn.outcome === "committed" || seen.has(txn))
  const dependencies = dependenciesOf(ended, reads, lists, appends)
  const circle =
    shortestCircle(dependencies, isolation) ?? shortestCircle([...dependencies, ...inRealTime(ended)], isolation)
  return circle && { name: nameOf(circle), story: storyOf(circle, isolation) }
}

/**
 * Adds the transaction's reads to `reads`, without its own appends. Returns an anomaly if its own appends are not at
 * the end of a list that it read, or if the rest of the list changed between two reads.
 */
const addReads = (txn: TransactionRecord, reads: Array<Read>): Anomaly | undefined => {
  const own = new Map<string, Array<string>>()
  const known = new Map<string, Read>()
  for (const step of txn.steps) {
    const mine = own.get(step.key) ?? []
    if (step.type === "append") {
      own.set(step.key, [...mine, step.value])
      continue
    }
    const others = step.values.slice(0, Math.max(0, step.values.length - mine.length))
    const read = { txn, key: step.key, values: others }
    const before = known.get(step.key)
    const expected = [...(before?.values ?? others), ...mine]
    if (expected.length !== step.values.length || expected.some((value, i) => value !== step.values[i])) {
      const found = showRead({ ...read, values: step.values })
      return { name: "internal", story: `${found}, but from its own steps it must be [${expected.join(" ")}]` }
    }
    if (before !== undefined) continue
    known.set(step.key, read)
    reads.push(read)
  }
  return undefined
}

const appendsOf = (history: ReadonlyArray<TransactionRecord>): ReadonlyMap<string, Append> => {
  const appends = new Map<string, Append>()
  for (const txn of history) {
    const done = new Set<string>()
    for (const step of txn.steps.toReversed()) {
      if (step.type === "read") continue
      if (appends.has(step.value)) throw new Error(`value ${step.value} is appended twice`)
      appends.set(step.value, { txn, key: step.key, isLast: !done.has(step.key) })
      done.add(step.key)
    }
  }
  return appends
}

const wrongValues = (read: Read, appends: ReadonlyMap<string, Append>): Anomaly | undefined => {
  const { key, values } = read
  for (const [i, value] of values.entries()) {
    const append = appends.get(value)
    const found = (name: string, why: string): Anomaly => ({ name, story: `${showRead(read)}, but ${why}` })
    if (append?.key !== key) return found("unknown value", `no transaction has appended ${value} to it`)
    if (values.indexOf(value) !== i) return found("duplicate", `${value} was appended once`)
    if (append.txn.outcome === "failed") return found("G1a", `${append.txn.name}, which appended ${value}, has failed`)
    if (i === values.length - 1 && !append.isLast) {
      return found("G1b", `${append.txn.name} appended more values after ${value}`)
    }
  }
  return undefined
}

/** Returns the `ww`, `wr` and `rw` dependencies. `ended` lists the transactions that are known to have committed. */
const dependenciesOf = (
  ended: ReadonlyArray<TransactionRecord>,
  reads: ReadonlyArray<Read>,
  lists: ReadonlyMap<string, Read>,
  appends: ReadonlyMap<string, Append>
): Array<Dependency<TransactionRecord>> => {
  const found: Array<Dependency<TransactionRecord>> = []
  const add = (
    type: Dependency<unknown>["type"],
    from: TransactionRecord,
    to: TransactionRecord,
    why: string
  ): void => {
    if (from !== to) found.push({ type, from, to, why })
  }
  const writerOf = (value: string): TransactionRecord => (appends.get(value) as Append).txn
  const committed = new Set(ended)
  // The committed values that no read has returned, by key. They must come after all values that were read.
  const unseen = new Map<string, Array<string>>()
  for (const [value, { key, txn }] of appends) {
    if (!committed.has(txn) || lists.get(key)?.values.includes(value)) continue
    unseen.set(key, [...(unseen.get(key) ?? []), value])
  }
  const after = (key: string, length: number): ReadonlyArray<string> => {
    const next = lists.get(key)?.values[length]
    return next === undefined ? (unseen.get(key) ?? []) : [next]
  }
  for (const [key, { values }] of lists) {
    for (const [i, value] of values.entries()) {
      for (const next of after(key, i + 1)) {
        add("ww", writerOf(value), writerOf(next), `appended ${value} to ${key} before the other's ${next}`)
      }
    }
  }
  for (const { key, txn, values } of reads) {
    if (!committed.has(txn)) continue
    const last = values.at(-1)
    if (last !== undefined) add("wr", writerOf(last), txn, `appended ${last} to ${key}, and the other has read it`)
    for (const next of after(key, values.length)) {
      add("rw", txn, writerOf(next), `has read ${key} without ${next}, which the other appended`)
    }
  }
  return found
}

/**
 * Returns real-time dependencies from each transaction to the transactions that were called next after it ended. The
 * remaining real-time dependencies follow by transitivity.
 */
const inRealTime = (ended: ReadonlyArray<TransactionRecord>): Array<Dependency<TransactionRecord>> => {
  const found: Array<Dependency<TransactionRecord>> = []
  const events = ended.flatMap((txn) => [
    { at: txn.called, txn, isCall: true },
    ...(txn.outcome !== "unknown" ? [{ at: txn.returned, txn, isCall: false }] : [])
  ])
  events.sort((a, b) => a.at - b.at)
  const before = new Map<TransactionRecord, ReadonlyArray<TransactionRecord>>()
  const latest = new Set<TransactionRecord>()
  for (const { isCall, txn } of events) {
    if (isCall) {
      before.set(txn, [...latest])
      for (const earlier of latest)
        found.push({ type: "rt", from: earlier, to: txn, why: "had ended when the other was called" })
    } else {
      for (const earlier of before.get(txn) ?? []) latest.delete(earlier)
      latest.add(txn)
    }
  }
  return found
}

type Circle = ReadonlyArray<Dependency<TransactionRecord>>

const nameOf = (circle: Circle): string => {
  const count = (wanted: string): number => circle.filter(({ type }) => type === wanted).length
  const antiDependencies = count("rw")
  const isWriteSkew = circle.some(({ type }, i) => type === "rw" && circle.at(i - 1)?.type === "rw")
  const several = isWriteSkew ? "G2" : "G-nonadjacent"
  const name = antiDependencies > 1 ? several : antiDependencies === 1 ? "G-single" : count("wr") > 0 ? "G1c" : "G0"
  return count("rt") > 0 ? `${name}-realtime` : name
}

const storyOf = (circle: Circle, isolation: Isolation): string => {
  const isSerial = isolation === "serializable"
  const lines = circle.map(({ from, to, type, why }) => {
    const overlap = type === "rw" ? "began before it committed" : "committed before it began"
    const order = isSerial ? "happened before it" : overlap
    return `  ${from.name} ${why}: ${to.name}. So ${from.name} ${order}.`
  })
  const first = (circle[0] as Circle[number]).from
  const involved = circle.map(({ from }) => `  ${showTransaction(from)}`)
  return [
    `no order of ${isSerial ? "the transactions" : "snapshots and commits"} explains this circle from ${first.name} to itself:`,
    ...lines,
    ...involved
  ].join("\n")
}

const showRead = ({ key, txn, values }: Read): string => `${txn.name} has read ${key} = [${values.join(" ")}]`
const showTransaction = ({ called, name, outcome, returned, steps }: TransactionRecord): string => {
  const shown = steps.map((step) =>
    step.type === "append" ? `${step.key} += ${step.value}` : `${step.key} = [${step.values.join(" ")}]`
  )
  return `${name} (${outcome}, ${called} to ${returned}): ${shown.join(", ")}`
}
