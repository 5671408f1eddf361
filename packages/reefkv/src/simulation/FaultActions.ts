/** The operations that a multi-step fault needs from Faults.ts, where each member is documented. */
import type { AppProcess } from "./AppProcess.ts"
import type { Incarnation } from "./Incarnation.ts"
import type { FaultKind } from "./Plan.ts"

export interface FaultActions {
  readonly nowMs: number
  readonly targets: ReadonlyArray<AppProcess>
  mayHit(incarnation: Incarnation): boolean
  lastsUntilNow(): void
  killAtOnce(incarnation: Incarnation, when: string): void
  pauseAtOnce(target: AppProcess, ms: number): void
  record(kind: FaultKind, who: string, text: string): void
}
