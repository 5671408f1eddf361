/**
 * The intended differences from the previous release. Keep each entry as narrow as its reason. Every run includes its example, and
 * fails if that no longer shows the difference. Empty the list when `previousRelease` changes.
 */
import type { Difference } from "./differences.ts"

export interface Accepted {
  /** A part of the changelog's line that announces the difference. */
  readonly change: string
  readonly example: string
  readonly covers: (difference: Difference) => boolean
}

export const accepted: ReadonlyArray<Accepted> = []
