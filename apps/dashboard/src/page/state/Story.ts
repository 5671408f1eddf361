import type { EventRow } from "@reefkv/server"

export interface StoryStep {
  readonly name: string
  /** One sentence for a reader who sees this step for the first time. */
  readonly meaning: string
  /** Undefined as long as the step has not happened. */
  readonly atMs: number | undefined
  /** What the events said. */
  readonly details: ReadonlyArray<string>
}

export interface Story {
  readonly key: string
  readonly kind: "split" | "merge" | "transaction" | "leader" | "operator" | "other"
  readonly title: string
  /** Transactions: the primary key, which not every step names. */
  readonly subject?: string
  /** Operators: an election in the region is one of their steps. */
  readonly movesLeader?: boolean
  readonly atMs: number
  readonly outcome: "running" | "done" | "failed"
  readonly steps: ReadonlyArray<StoryStep>
  readonly regionIds: ReadonlyArray<number>
  readonly level: EventRow["level"]
}

/** A story without news for this long has ended without a word, as when a store died. */
const SILENT_MS = 60_000

export const isSilent = (story: Story, nowMs: number): boolean =>
  nowMs - Math.max(story.atMs, ...story.steps.map((step) => step.atMs ?? 0)) > SILENT_MS
