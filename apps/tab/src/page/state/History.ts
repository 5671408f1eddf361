/** Every moment that the page has seen, so that a person can look back at once. Older moments are kept less densely. */
import { applyMessage } from "@reefkv/app-dashboard/page"
import type { ClusterState } from "@reefkv/server"
import type { Flight, Frame, Line, Stage } from "../../world/protocol.ts"

export interface Moment {
  readonly atMs: number
  /** Undefined until the scheduler has answered. */
  readonly cluster: ClusterState | undefined
  readonly stage: Stage
  /** What the console said until then. */
  readonly lines: ReadonlyArray<Line>
  readonly flights: ReadonlyArray<Flight>
}

/** Something worth a mark on the time line. A merge has the mark of a split. */
export interface Mark {
  readonly atMs: number
  readonly kind: "deed" | "leader" | "split" | "trouble"
}

const momentsMax = 3_000
const linesMax = 200
const marksMax = 1_000
const marksOfEvents: Readonly<Record<string, Mark["kind"]>> = {
  LeaderElected: "leader",
  SplitApplied: "split",
  MergeCommitted: "split",
  PeerDamaged: "trouble"
}

export const emptyStage: Stage = { schedulerIsUp: false, stores: [] }

export class History {
  readonly moments: Array<Moment> = []
  readonly marks: Array<Mark> = []

  get last(): Moment | undefined {
    return this.moments.at(-1)
  }

  add({ atMs, flights, lines, live, stage }: Frame): void {
    const before = this.last
    const moment: Moment = {
      atMs,
      flights,
      cluster: live === undefined ? before?.cluster : applyMessage(before?.cluster, live),
      stage: stage ?? before?.stage ?? emptyStage,
      lines: lines.length === 0 ? (before?.lines ?? []) : [...(before?.lines ?? []), ...lines].slice(-linesMax)
    }
    if (before?.atMs === atMs) this.moments.pop()
    this.moments.push(moment)
    if (this.moments.length > momentsMax) this.thin()
    for (const { kind } of lines) if (kind === "command") this.mark({ atMs, kind: "deed" })
    const events = live?.type === "state" ? live.state.events : (live?.change.events ?? [])
    for (const { type } of events) {
      const kind = marksOfEvents[type]
      if (kind !== undefined) this.mark({ atMs, kind })
    }
  }

  /** The newest moment at or before this time. */
  at(atMs: number): Moment | undefined {
    const after = this.moments.findIndex((moment) => moment.atMs > atMs)
    return after === -1 ? this.last : this.moments[Math.max(0, after - 1)]
  }

  /** One mark of a kind at a place is enough. */
  private mark(mark: Mark): void {
    const last = this.marks.findLast(({ kind }) => kind === mark.kind)
    if (last?.atMs === mark.atMs || this.marks.length >= marksMax) return
    this.marks.push(mark)
  }

  /** Drops every second moment of the older half. */
  private thin(): void {
    const half = this.moments.length / 2
    const kept = this.moments.filter((_, i) => i > half || i % 2 === 0)
    this.moments.splice(0, this.moments.length, ...kept)
  }
}
