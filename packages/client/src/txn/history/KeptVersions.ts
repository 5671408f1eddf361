/**
 * Makes sure that reads do not silently miss garbage-collected versions. ReefKV's stores refuse a timestamp below the
 * GC safe point, and protect any other timestamp that is read. TiKV does neither, so there the client does both
 * (tikv/ReadBarriers.ts).
 */
import { Effect } from "effect"
import type { KvError } from "../../contract/KvError.ts"
import type { Routing } from "../../routing/makeRouting.ts"
import { isKnownToHave, learnAbility } from "../../servers/abilities.ts"
import { trustedMs } from "./safePoints.ts"
import type { ReadBarriers } from "./tikv/ReadBarriers.ts"

export class KeptVersions {
  private readonly routing: Routing
  private readonly historyMs: number | undefined
  private barriers: ReadBarriers | undefined

  constructor(routing: Routing, historyMs?: number) {
    this.routing = routing
    this.historyMs = historyMs
  }

  /** Returns true if the client itself must check a timestamp that the scheduler issued at the time `takenMs`. */
  needsCheck(takenMs: number): boolean {
    return !isKnownToHave(this.routing, "protectedHistory") && this.routing.runner.nowMs() - takenMs >= trustedMs
  }

  /** Fails if the stores may have answered a request at `ts` without some of its versions. */
  check(ts: bigint, takenMs: number, deadlineMs: number): Effect.Effect<void, KvError> {
    if (!this.needsCheck(takenMs)) return Effect.void
    return Effect.flatMap(this.ofTikv(deadlineMs), (barriers) => barriers?.check(ts, deadlineMs) ?? Effect.void)
  }

  /** Returns the read barriers if the cluster is TiKV, and undefined if it is ReefKV. */
  ofTikv(deadlineMs: number): Effect.Effect<ReadBarriers | undefined, KvError> {
    if (this.barriers !== undefined) return Effect.succeed(this.barriers)
    const load = Effect.promise(async () => {
      const { ReadBarriers } = await import("./tikv/ReadBarriers.ts")
      this.barriers ??= new ReadBarriers(this.routing, this.historyMs)
      return this.barriers
    })
    return Effect.flatMap(learnAbility(this.routing, "protectedHistory", deadlineMs), (isProtected) =>
      isProtected ? Effect.undefined : load
    )
  }
}
