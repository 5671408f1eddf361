import type { EventRow } from "@reefkv/server"
import type { Story } from "./Story.ts"

export interface LeaderStory {
  readonly story: Story
  readonly lastMs: number
}

/** Elections that follow each other faster than this are told as one: they have one cause, such as the death of a store. */
const TOGETHER_MS = 1500

/** In a title; the others are counted. */
const NAMED_MAX = 4

export const addLeader = (last: LeaderStory | undefined, event: EventRow): LeaderStory => {
  const together = last !== undefined && event.atMs - last.lastMs < TOGETHER_MS
  const regionIds = together ? [...new Set([...last.story.regionIds, event.regionId])] : [event.regionId]
  const key = together ? last.story.key : `leader ${event.id}`
  const story: Story = {
    key,
    kind: "leader",
    title: regionIds.length === 1 ? event.text : `${listed(regionIds)} have new leaders`,
    atMs: together ? last.story.atMs : event.atMs,
    outcome: "done",
    steps: [],
    regionIds,
    level: event.level
  }
  return { story, lastMs: event.atMs }
}

const listed = (ids: ReadonlyArray<number>): string =>
  ids.length <= NAMED_MAX
    ? `regions ${ids.slice(0, -1).join(", ")} and ${ids.at(-1)}`
    : `regions ${ids.slice(0, NAMED_MAX - 1).join(", ")} and ${ids.length - NAMED_MAX + 1} more`
