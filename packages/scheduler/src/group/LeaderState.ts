/**
 * The state of the scheduler on this member: a union whose members hold what exists only in that phase.
 *
 *   idle ──Raft elects──▶ loading ──▶ serving ──`resign`──▶ closing ──the scope has closed──▶ lost ──▶ idle
 *                            └───────────┴─────────────────────┴──▶ deposed, or a write fails ──▲
 *
 * Only the methods of `LeaderState` assign the phase. Leadership.ts calls them.
 */
import { Deferred, Effect, Latch } from "effect"

/** One run of the scheduler. After a failed write, the next run can begin in the same Raft term. */
export class Tenure {
  /**
   * Set if a write failed on a full disk. The leader then resigns, because Raft alone would never replace it. Source:
   * tikv/pd#499.
   */
  isDiskFull = false
  /** Opens when the tenure accepts no more requests. */
  readonly ended = Latch.makeUnsafe(false)
  readonly listeners = new Set<() => void>()
  /** One callback for each write that waits for Raft. Calling it fails that write. */
  readonly writers = new Set<() => void>()

  notify(): void {
    const listeners = [...this.listeners]
    this.listeners.clear()
    for (const listener of listeners) listener()
  }
}

type Phase<T> =
  | { readonly kind: "idle" }
  | { readonly kind: "loading"; readonly tenure: Tenure }
  | { readonly kind: "serving"; readonly tenure: Tenure; readonly term: T }
  /** New requests are refused, but the scheduler can still write. */
  | { readonly kind: "closing"; readonly tenure: Tenure }
  /** Raft's role has changed, so new writes fail. The waiting writes and the listeners have not been notified yet. */
  | { readonly kind: "deposed"; readonly tenure: Tenure }
  /** All writes have failed, and the scheduler's scope may still be open. */
  | { readonly kind: "lost" }

export class LeaderState<T> {
  /** The term in which Raft says that this member leads, or 0. It can be newer than the term of a tenure that is ending. */
  ledTerm = 0
  /** What this member wants. A tenure begins only while it is `lead`. `retire` is permanent. */
  intent: "lead" | "resign" | "retire" = "lead"
  private phase: Phase<T> = { kind: "idle" }
  private change = Deferred.makeUnsafe<void>()

  isIdle(): boolean {
    return this.phase.kind === "idle"
  }
  term(): T | undefined {
    return this.phase.kind === "serving" ? this.phase.term : undefined
  }
  mayWrite(tenure: Tenure): boolean {
    return this.current() === tenure && this.phase.kind !== "deposed"
  }
  private current(): Tenure | undefined {
    return "tenure" in this.phase ? this.phase.tenure : undefined
  }

  /** Waits until `condition` is true. It is checked at once, and again at each `wake`. */
  until(condition: () => boolean): Effect.Effect<void> {
    return Effect.suspend(() =>
      condition() ? Effect.void : Effect.andThen(Deferred.await(this.change), this.until(condition))
    )
  }
  wake(): void {
    const past = this.change
    this.change = Deferred.makeUnsafe()
    Deferred.doneUnsafe(past, Effect.void)
  }

  /**
   * Records a change of Raft's role. This runs inside the store's loop, which is not reentrant, so it resumes no fiber.
   * The caller must call `afterRole` later to do that.
   */
  onRole(ledTerm: number): void {
    this.ledTerm = ledTerm
    if ("tenure" in this.phase) this.phase = { kind: "deposed", tenure: this.phase.tenure }
  }
  afterRole(): void {
    if (this.phase.kind === "deposed") this.becomeLost(this.phase.tenure)
    this.wake()
  }

  becomeLoading(tenure: Tenure): void {
    this.phase = { kind: "loading", tenure }
  }
  /** Returns false if the tenure has ended while it was loading. */
  becomeServing(term: T): boolean {
    if (this.phase.kind !== "loading" || this.intent !== "lead") return false
    this.phase = { kind: "serving", tenure: this.phase.tenure, term }
    this.wake()
    return true
  }
  becomeClosing(): void {
    const tenure = this.current()
    if (tenure !== undefined && this.mayWrite(tenure)) this.phase = { kind: "closing", tenure }
    tenure?.ended.openUnsafe()
  }
  /**
   * Ends `tenure`, and fails its waiting writes. If it is an earlier tenure whose write has failed late, the current
   * tenure is not affected.
   */
  becomeLost(tenure: Tenure): void {
    if (this.current() === tenure) this.phase = { kind: "lost" }
    // Notify the listeners first, so that streams end before a failed write is rolled back in memory, and no client
    // sees that state.
    tenure.notify()
    for (const fail of [...tenure.writers]) fail()
    tenure.ended.openUnsafe()
  }
  becomeIdle(): void {
    this.phase = { kind: "idle" }
    this.wake()
  }
}
