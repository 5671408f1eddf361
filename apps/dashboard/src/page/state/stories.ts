/**
 * Events that belong together, as one story with steps: a split, a merge, a transaction, an operator, an election. Pure: the page
 * builds the stories again from the known events after each change.
 */
import type { EventRow } from "@reefkv/server"
import { firstOfEach } from "./firstOfEach.ts"
import { addLeader, type LeaderStory } from "./leaderStory.ts"
import { addMergeEvent } from "./mergeStory.ts"
import { addOperatorEvent } from "./operatorStory.ts"
import { isSilent, type Story } from "./Story.ts"
import { addSplitEvent, isOnlyMeasured, isSplitEvent, type OpenSplits } from "./splitStory.ts"
import { addTransactionStep } from "./transactionStory.ts"

/** Each kind has this bound, because the page filters the stories by kind. */
const STORIES_OF_KIND_MAX = 200

const known = new WeakMap<ReadonlyArray<EventRow>, ReadonlyArray<Story>>()

/** Newest first. Several parts of the page ask for the same events. */
export const storiesOf = (events: ReadonlyArray<EventRow>): ReadonlyArray<Story> => {
  const before = known.get(events)
  if (before !== undefined) return before
  const stories = tellAll(events)
  known.set(events, stories)
  return stories
}

const tellAll = (events: ReadonlyArray<EventRow>): ReadonlyArray<Story> => {
  const book = new Map<string, Story>()
  const open: Open = { splits: new Map(), merges: new Map(), operators: new Map(), leader: undefined }
  // Events of several processes may arrive out of order.
  const ordered = events.toSorted((a, b) => a.atMs - b.atMs)
  for (const event of ordered) {
    const story = tell(event, book, open)
    if (story !== undefined) book.set(story.key, story)
  }
  const nowMs = ordered.at(-1)?.atMs ?? 0
  const stories = [...book.values()]
    .filter((story) => !isOnlyMeasured(story))
    .map((story) =>
      story.outcome === "running" && isSilent(story, nowMs) ? { ...story, outcome: "failed" as const } : story
    )
    .sort((a, b) => b.atMs - a.atMs)
  return firstOfEach(stories, STORIES_OF_KIND_MAX, ({ kind }) => kind)
}

/** The key of the story that the next event of a region continues. */
interface Open {
  readonly splits: OpenSplits
  readonly merges: Map<number, string>
  readonly operators: Map<number, string>
  leader: LeaderStory | undefined
}

const tell = (event: EventRow, book: Map<string, Story>, open: Open): Story | undefined => {
  if (event.transaction !== undefined) {
    const key = `transaction ${event.transaction.startTs}`
    return addTransactionStep(book.get(key), event, event.transaction, key)
  }
  if (isSplitEvent(event)) return addSplitEvent(event, book, open.splits)
  const merged = addMergeEvent(event, book, open.merges)
  if (merged !== undefined) return merged
  const operated = addOperatorEvent(event, book, open.operators)
  if (operated !== undefined || event.type.startsWith("Operator")) return operated
  if (event.type === "LeaderElected") {
    open.leader = addLeader(open.leader, event)
    return open.leader.story
  }
  if (event.level === "debug" || event.type === "LeaderTransferStarted") return undefined
  return {
    // Each store reports the same change of members.
    key: event.change ?? `event ${event.id}`,
    kind: "other",
    title: event.text,
    atMs: event.atMs,
    outcome: event.level === "error" ? "failed" : "done",
    steps: [],
    regionIds: event.regionId === 0 ? [] : [event.regionId],
    level: event.level
  }
}
