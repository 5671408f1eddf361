/** A change that the scheduler has planned, with what the stores did for it. */
import type { EventRow } from "@reefkv/server/dashboard"
import type { Story } from "./Story.ts"

const steps: { readonly [type: string]: { readonly name: string; readonly meaning: string } } = {
  OperatorStarted: { name: "plan", meaning: "The scheduler decides to change the region, in these steps." },
  OperatorStepSent: { name: "send", meaning: "The next step goes to the leader, in the answer to its heartbeat." },
  LeaderTransferStarted: { name: "transfer", meaning: "The leader lets another peer catch up, and tells it to lead." },
  LeaderElected: { name: "election", meaning: "That peer has won the votes of a majority and leads now." },
  SnapshotSent: { name: "copy", meaning: "A new peer receives the data of the region as a snapshot." },
  ConfChangeApplied: {
    name: "members",
    meaning: "The region's log says who its peers are. Each store carries that out."
  },
  RegionDestroyed: { name: "delete", meaning: "A store deletes its copy, which is no longer one of the peers." },
  OperatorStepDone: { name: "heartbeat", meaning: "A heartbeat of the region shows that the step has happened." },
  OperatorEnded: { name: "end", meaning: "The region is as planned, or the scheduler has given up." }
}

/** After the end of an operator, events of its region may still belong to it for this long. */
const LATE_MS = 5000

const TITLE_CHARS_MAX = 70

/** `operator NAME for region 7: STEPS` as `region 7: STEPS`, or with its name if the steps are many. */
const titleOf = (text: string): string => {
  const [, name, region, steps] = /^operator (\S+) for (region \d+): (.*)$/.exec(text) ?? []
  if (name === undefined || steps === undefined) return text
  return `${region}: ${steps.length <= TITLE_CHARS_MAX ? steps : name.replaceAll("-", " ")}`
}

/** Undefined if the event belongs to no operator. `open` has the last one of each region. */
export const addOperatorEvent = (
  event: EventRow,
  book: ReadonlyMap<string, Story>,
  open: Map<number, string>
): Story | undefined => {
  const step = steps[event.type]
  if (step === undefined) return undefined
  // The split itself is a story of its own.
  if (event.type === "OperatorStarted" && /^operator split-(hot-)?region/.test(event.text)) {
    open.delete(event.regionId)
    return undefined
  }
  if (event.type === "OperatorStarted") open.set(event.regionId, `operator ${event.id}`)
  const key = open.get(event.regionId)
  if (key === undefined) return undefined
  const story = book.get(key)
  // Another peer may be elected while copies are made.
  if (event.type === "LeaderElected" && !story?.title.includes("leader")) return undefined
  const told = story?.steps ?? []
  const last = told.at(-1)
  // Some stores report their part after the scheduler has seen the end.
  if (story !== undefined && story.outcome !== "running") {
    return event.atMs - (last?.atMs ?? 0) < LATE_MS ? story : undefined
  }
  const repeats = last?.name === step.name
  return {
    key,
    kind: "operator",
    title: story?.title ?? titleOf(event.text),
    atMs: story?.atMs ?? event.atMs,
    outcome: event.type !== "OperatorEnded" ? "running" : event.text.includes("success") ? "done" : "failed",
    steps: repeats
      ? [...told.slice(0, -1), { ...last, details: [...last.details, event.text] }]
      : [...told, { ...step, atMs: event.atMs, details: [event.text] }],
    regionIds: [event.regionId],
    level: event.level === "debug" ? "info" : event.level
  }
}
