/**
 * Withholds the scheduler's timestamps while they are below a floor. The floor is the highest timestamp at which an
 * undetermined transaction of this client can still commit (commitWindow.ts). Normally there is none.
 */
import { physicalMsOf } from "@reefkv/wire"
import { Duration, Effect } from "effect"
import { KvError } from "../../contract/KvError.ts"
import type { PdClient } from "../../pd/PdClient.ts"
import type { Runner } from "../../routing/Runner.ts"

export type TimestampSource = Pick<PdClient, "timestamp" | "timestampAtOnce">

export class TimestampFloor implements TimestampSource {
  private readonly pd: TimestampSource
  private readonly runner: Pick<Runner, "clock" | "nowMs">
  private withheld: { readonly fromTs: bigint; readonly floorTs: bigint } | undefined

  constructor(pd: TimestampSource, runner: Pick<Runner, "clock" | "nowMs">) {
    this.pd = pd
    this.runner = runner
  }

  /** True while this client's timestamps must come from the scheduler itself, so that they can be checked. */
  get isActive(): boolean {
    return this.withheld !== undefined
  }

  /** Withholds the timestamps below `floorTs`. The scheduler has already issued `issuedTs`. */
  raise(issuedTs: bigint, floorTs: bigint): void {
    if (floorTs > (this.withheld?.floorTs ?? 0n)) this.withheld = { fromTs: issuedTs, floorTs }
  }

  timestamp(deadlineMs: number): Effect.Effect<bigint, KvError> {
    const request = this.pd.timestamp(deadlineMs)
    if (this.withheld === undefined) return request
    // The request is sent after `fromTs` was issued. An earlier request could return a lower timestamp.
    const { fromTs } = this.withheld
    return Effect.flatMap(request, (ts) => {
      const lagMs = this.lagMsOf(ts, fromTs)
      if (lagMs === 0) return Effect.succeed(ts)
      if (this.runner.nowMs() + lagMs >= deadlineMs) return Effect.fail(mayStillCommit(lagMs))
      return Effect.flatMap(this.runner.clock.sleep(Duration.millis(lagMs)), () => this.timestamp(deadlineMs))
    })
  }

  timestampAtOnce(onTimestamp: (ts: bigint) => void, onFail: () => void, deadlineMs?: number): void {
    if (this.withheld === undefined) this.pd.timestampAtOnce(onTimestamp, onFail, deadlineMs)
    else onFail()
  }

  /** Returns how far `ts` is below the floor, or 0 if it can be used. */
  private lagMsOf(ts: bigint, issuedTs: bigint): number {
    if (this.withheld === undefined) return 0
    const { floorTs } = this.withheld
    // A timestamp below an earlier one comes from a scheduler that was restored from an older copy. It might not reach
    // the floor for days.
    if (ts < floorTs && ts >= issuedTs) return physicalMsOf(floorTs - ts) + 1
    this.withheld = undefined
    return 0
  }
}

const mayStillCommit = (lagMs: number): KvError =>
  new KvError({
    reason: "deadline",
    message: `timed out: an undetermined transaction of this client can still commit for ${lagMs} ms, and later calls wait for that`
  })
