/** Finds the differences between two traces of a program. */
import type { Step, Trace } from "./Trace.ts"

export interface Difference {
  readonly step: string
  /** The call, such as `Table#put`, or else `outcome`, `events` or `stored`. */
  readonly at: string
  readonly args: string
  readonly previous: string
  readonly today: string
  readonly traits: ReadonlyArray<string>
  readonly context: {
    readonly previousStep: Step
    readonly step: Step | undefined
    /** For each key, its last line of `Step.stored` before the step. */
    readonly storedBefore: ReadonlyMap<string, string>
  }
}

type Found = Pick<Difference, "at" | "args" | "previous" | "today">

const inLines = (at: string, previous: ReadonlyArray<string>, today: ReadonlyArray<string>): Array<Found> => {
  const without = (lines: ReadonlyArray<string>, others: ReadonlyArray<string>): Array<string> => {
    const left = [...others]
    return lines.filter((line) => !left.includes(line) || left.splice(left.indexOf(line), 1).length === 0)
  }
  // One difference for each line, so that an accepted one hides no other.
  return [
    ...without(previous, today).map((line) => ({ at, args: "", previous: line, today: "" })),
    ...without(today, previous).map((line) => ({ at, args: "", previous: "", today: line }))
  ]
}

/** The counter `changes` of a shape depends on the number of steps of a schema change. Only its growth has a meaning. */
const withoutCounter = (line: string): string => line.replace(/gchanges.{1,9}?gversion/, "gchanges…gversion")

/** The first call that differs. Everything after it in the step can be its consequence. */
const inCalls = (previous: Step, today: Step): Found | undefined => {
  for (let at = 0; at < Math.max(previous.calls.length, today.calls.length); at++) {
    const [a, b] = [previous.calls[at], today.calls[at]]
    if (a?.name !== b?.name || a.args !== b.args) {
      const text = (call) => (call === undefined ? "no call" : `${call.name}(${call.args})`)
      return { at: "calls", args: "", previous: text(a), today: text(b) }
    }
    if (a.outcome !== b.outcome) return { at: a.name, args: a.args, previous: a.outcome, today: b.outcome }
  }
  if (previous.outcome === today.outcome) return undefined
  return { at: "outcome", args: "", previous: previous.outcome, today: today.outcome }
}

/** Compares up to the first step after which the stored data differs. `compared` is the number of these steps. */
export const differencesOf = (previous: Trace, today: Trace): { differences: Array<Difference>; compared: number } => {
  const differences: Array<Difference> = []
  const state = new Map<string, string>()
  for (const [at, before] of previous.steps.entries()) {
    const { name: step, traits } = before
    const now = today.steps[at]
    const context = { previousStep: before, step: now, storedBefore: new Map(state) }
    for (const line of before.stored) state.set(line.split(" = ")[0], line)
    if (now?.name !== step) {
      // A program ends early if its definition is refused or a step hangs. That step has shown the difference.
      if (differences.length === 0)
        differences.push({ step, traits, context, at: "steps", args: "", previous: step, today: `${now?.name}` })
      return { differences, compared: at }
    }
    const call = inCalls(before, now)
    const stored = inLines("stored", before.stored.map(withoutCounter), now.stored.map(withoutCounter))
    const found = call === undefined ? [...inLines("events", before.events, now.events), ...stored] : [call]
    differences.push(...found.map((one) => ({ step, traits, context, ...one })))
    if (stored.length > 0) return { differences, compared: at + 1 }
  }
  return { differences, compared: previous.steps.length }
}
