/**
 * One transaction at a time, drawn as a line that ties the regions it writes to: a ring for each prewrite, filled when it
 * commits, the primary's first. A real one takes milliseconds, so it is played slowly, and most others are not shown.
 */
import type { EventRow } from "@reefkv/server"

const COMMIT_MS = 700
const OTHERS_MS = 1150
const GONE_MS = 2000
/** A transaction whose client died is no longer waited for. */
const UNDECIDED_MS = 6000

export interface MarkPart {
  readonly regionId: number
  readonly state: "locked" | "committed" | "rolled back"
}

export interface Mark {
  readonly parts: ReadonlyArray<MarkPart>
  /** Until then the picture stays as it is. */
  readonly nextMs: number
}

interface Playing {
  readonly startTs: string
  readonly parts: Map<number, boolean>
  readonly sinceMs: number
  committed: boolean
  rolledBack: boolean
  decidedMs: number
}

export class TransactionMark {
  #playing: Playing | undefined
  #lastEventId = -1

  /** Takes the newest events; one of their transactions begins to play if none does. */
  read(events: ReadonlyArray<EventRow>, nowMs: number): void {
    const first = this.#lastEventId === -1
    const fresh = events.slice(events.findLastIndex((event) => event.id <= this.#lastEventId) + 1)
    this.#lastEventId = events.at(-1)?.id ?? this.#lastEventId
    if (first) return
    for (const { transaction, regionId } of fresh) {
      if (transaction === undefined) continue
      const { startTs, step, keys, primary, isOnePhase } = transaction
      if (this.#playing === undefined && step === "prewrite") {
        this.#playing = { startTs, parts: new Map(), sinceMs: nowMs, committed: false, rolledBack: false, decidedMs: 0 }
      }
      const playing = this.#playing
      if (playing?.startTs !== startTs) continue
      if (step === "prewrite") playing.parts.set(regionId, keys.includes(primary))
      if (step === "commit" || isOnePhase) playing.committed = true
      if (step === "rollback") playing.rolledBack = true
    }
  }

  /** What to draw now; undefined if nothing plays. */
  at(nowMs: number): Mark | undefined {
    const playing = this.#playing
    if (playing === undefined) return undefined
    const decided = playing.committed || playing.rolledBack
    // The first phase is shown for a while even if the second followed at once.
    if (decided && playing.decidedMs === 0) playing.decidedMs = Math.max(nowMs, playing.sinceMs + COMMIT_MS)
    const { decidedMs } = playing
    const othersMs = decidedMs + OTHERS_MS - COMMIT_MS
    const changesMs = decided
      ? [decidedMs, othersMs, decidedMs + GONE_MS - COMMIT_MS]
      : [playing.sinceMs + UNDECIDED_MS]
    const nextMs = changesMs.find((changeMs) => changeMs > nowMs)
    if (nextMs === undefined) {
      this.#playing = undefined
      return undefined
    }
    const stateOf = (isPrimary: boolean): MarkPart["state"] => {
      if (!decided || nowMs < (isPrimary ? decidedMs : othersMs)) return "locked"
      return playing.committed ? "committed" : "rolled back"
    }
    const parts = [...playing.parts].map(([regionId, isPrimary]) => ({ regionId, state: stateOf(isPrimary) }))
    return { parts, nextMs }
  }
}
