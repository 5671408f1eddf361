/** What the page and its worker tell each other. Times are virtual milliseconds since the cluster was started, unless named otherwise. */
import type { Action, LiveMessage, RegionDetail } from "@reefkv/server"

/** Stores that can ever be in the cluster. Those above the recipe's number join later. */
export const storesMax = 6

/** One thing that was done to the cluster, as it is typed into the console. */
export interface Deed {
  readonly atMs: number
  readonly command: string
}

/** A cluster and what was done to it. The same recipe gives the same cluster, on every machine. */
export interface Recipe {
  readonly seed: number
  readonly stores: number
  readonly deeds: ReadonlyArray<Deed>
}

/** A run of `bun run sim`: nothing can be done to it. */
export interface RunName {
  readonly workload: string
  readonly seed: number
}

export type FlightKind = "heartbeat" | "append" | "vote" | "snapshot" | "request" | "report"

/** Messages of one kind on one link since the last frame. Names are those of hosts: `s1`, `scheduler`, `you`. */
export interface Flight {
  readonly from: string
  readonly to: string
  readonly kind: FlightKind
  /** The link is cut. */
  readonly isLost: boolean
}

/** A store as it is, which the scheduler may not know yet. */
export interface StageStore {
  readonly name: string
  /** 0 before it has joined. */
  readonly id: number
  readonly phase: "up" | "down" | "stopping" | "absent"
  readonly isCut: boolean
  readonly isSlow: boolean
  readonly isPaused: boolean
  readonly peers: ReadonlyArray<{ readonly regionId: number; readonly role: string; readonly term: number }>
}

export interface Stage {
  readonly stores: ReadonlyArray<StageStore>
  readonly schedulerIsUp: boolean
}

export interface Line {
  readonly atMs: number
  readonly kind: "command" | "answer" | "error" | "note"
  readonly text: string
}

/** The cluster at one moment: what has changed since the frame before. */
export interface Frame {
  readonly atMs: number
  readonly live: LiveMessage | undefined
  /** Undefined if it is as before. */
  readonly stage: Stage | undefined
  readonly flights: ReadonlyArray<Flight>
  readonly lines: ReadonlyArray<Line>
}

/** When to pause by itself: at the first of these. */
export interface Until {
  /** Types of events. Time stops at the next whole millisecond. */
  readonly events?: ReadonlyArray<string>
  /** All commands have their answer. */
  readonly answered?: boolean
  readonly forMs?: number
}

export type ToWorker =
  /** Starts a cluster and repeats what was done to it, up to `untilMs`. */
  | { readonly type: "begin"; readonly id: number; readonly recipe: Recipe; readonly untilMs: number }
  | { readonly type: "watch"; readonly id: number; readonly run: RunName }
  | { readonly type: "play"; readonly speed: number; readonly until?: Until }
  | { readonly type: "pause" }
  | { readonly type: "speed"; readonly speed: number }
  | { readonly type: "do"; readonly command: string }
  | { readonly type: "region"; readonly ask: number; readonly regionId: number }
  | { readonly type: "act"; readonly action: Action }

/** `of` is the id of the cluster. The page ignores what an earlier one still says. */
export type FromWorker =
  | { readonly type: "frames"; readonly of: number; readonly frames: ReadonlyArray<Frame> }
  /** The pace changed, or a command was added to the recipe. `hash` covers everything that has happened. */
  | {
      readonly type: "pace"
      readonly of: number
      readonly atMs: number
      readonly playing: boolean
      readonly speed: number
      readonly deeds: ReadonlyArray<Deed>
      readonly hash: string
      /** The rule that was broken; the cluster then stands still. */
      readonly violation: string | undefined
    }
  | { readonly type: "region"; readonly ask: number; readonly detail: RegionDetail | undefined }
  /** The run could not be shown, for example because its name is unknown. */
  | { readonly type: "failed"; readonly of: number; readonly error: string }
  | { readonly type: "ran"; readonly result: RanResult }

export interface RanResult {
  /** The last line of `bun run sim --seed N`. */
  readonly hash: string
  readonly virtualMs: number
  readonly tookMs: number
  readonly failure: string | undefined
  readonly dump: string
  readonly trace: ReadonlyArray<string>
}
