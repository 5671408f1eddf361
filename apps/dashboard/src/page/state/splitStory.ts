/** The split of a region, from its measurement to the heartbeats of what came out of it. */
import type { EventRow } from "@reefkv/server"
import { isSilent, type Story, type StoryStep } from "./Story.ts"

const plan: ReadonlyArray<{ readonly name: string; readonly types: ReadonlyArray<string>; readonly meaning: string }> =
  [
    {
      name: "check",
      types: ["SplitChecked"],
      meaning: "The store measures the region and finds the keys at which to split it."
    },
    {
      name: "ask",
      types: ["SplitAsked", "SplitIdsGiven"],
      meaning: "The leader asks the scheduler for ids for the new region and its peers."
    },
    {
      name: "propose",
      types: ["SplitProposed"],
      meaning: "The leader writes the split into its Raft log and sends it to the other peers."
    },
    {
      name: "apply",
      types: ["SplitApplied"],
      meaning:
        "A majority has the entry, so each store splits its replica. No data is copied; the epoch's version grows."
    },
    {
      name: "heartbeat",
      types: ["SplitReported"],
      meaning: "The leader reports the resulting regions to the scheduler, which routes clients to them."
    }
  ]

/** In a title. */
const NAMED_MAX = 3

export const isSplitEvent = (event: EventRow): boolean =>
  event.type === "SplitRefused" || plan.some((step) => step.types.includes(event.type))

const untold = (): ReadonlyArray<StoryStep> =>
  plan.map(({ name, meaning }) => ({ name, meaning, atMs: undefined, details: [] }))

/** The keys of stories: the newest one by a region's id, and each split by the joined ids of its resulting regions. */
export type OpenSplits = Map<number | string, string>

const isApplied = ({ outcome, steps }: Story): boolean =>
  outcome === "done" || steps.some(({ atMs, name }) => name === "apply" && atMs !== undefined)

/** Until a split is applied, further checks and requests belong to it, such as those of a former or a new leader. */
const storyOfRegion = (event: EventRow, book: ReadonlyMap<string, Story>, open: OpenSplits): Story | undefined => {
  const known = [event.regionId, ...(event.regionIds ?? [])].flatMap((id) => book.get(open.get(id) ?? "") ?? [])
  const last = known.find((one) => one.outcome === "running") ?? known[0]
  if (!["SplitChecked", "SplitAsked", "SplitIdsGiven"].includes(event.type)) return last
  const isPending = last?.outcome === "running" && !isApplied(last) && !isSilent(last, event.atMs)
  if (isPending && !(event.type === "SplitChecked" && isOnlyMeasured(last))) return last
  const story = begin(event)
  open.set(event.regionId, story.key)
  return story
}

export const addSplitEvent = (
  event: EventRow,
  book: ReadonlyMap<string, Story>,
  open: OpenSplits
): Story | undefined => {
  const at = plan.findIndex((step) => step.types.includes(event.type))
  // A slow store can apply a split after the region's next check or split, so the ids decide first.
  const ids = event.regionIds?.toSorted((a, b) => a - b).join()
  const ofIds = ids === undefined ? undefined : book.get(open.get(ids) ?? "")
  const story = (event.type === "SplitIdsGiven" ? undefined : ofIds) ?? storyOfRegion(event, book, open)
  // The page was not there when this split began.
  if (story === undefined) return undefined
  if (ids !== undefined) open.set(ids, story.key)
  if (event.type === "SplitRefused")
    return isApplied(story) ? story : { ...story, outcome: "failed", title: event.text }
  const steps = story.steps.map((step, i) =>
    i === at ? { ...step, atMs: step.atMs ?? event.atMs, details: [...step.details, event.text] } : step
  )
  // A repeated request gets new ids, which replace the earlier ones.
  const regionIds = [...new Set([...story.regionIds.slice(0, 1), ...(event.regionIds ?? story.regionIds)])]
  const others = regionIds.slice(1)
  const done = event.type === "SplitReported" || story.outcome === "done"
  const verb = done ? "split" : "splits"
  return {
    ...story,
    steps,
    regionIds,
    outcome: done ? "done" : "running",
    title:
      others.length === 0
        ? story.title
        : `region ${story.regionIds[0]} ${verb} off ${others.length > NAMED_MAX ? `${others.length} regions` : others.join(", ")}`
  }
}

/** Most checks find nothing to split. */
export const isOnlyMeasured = (story: Story): boolean =>
  story.kind === "split" && story.steps.every((step, i) => i === 0 || step.atMs === undefined)

const begin = (event: EventRow): Story => ({
  key: `split ${event.id}`,
  kind: "split",
  title: `region ${event.regionId} splits`,
  atMs: event.atMs,
  outcome: "running",
  steps: untold(),
  regionIds: [event.regionId],
  level: "info"
})
