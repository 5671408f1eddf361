/** Chooses when the power fails, and what is lost. */
import type { Rng } from "@reefkv/sim/rng"
import { type Loss, losses, totalLoss } from "./disk/Disk.ts"
import { type DiskEvent, kindOf } from "./disk/DiskEvent.ts"
import type { Scenario } from "./scenarios/Scenario.ts"

export interface Moment {
  /** The number of events before the power loss. */
  readonly at: number
  readonly loss: Loss
}

/**
 * Returns up to `count` different moments in their order. The last one is after the end of the program. Every kind of event gets the
 * same share, so that one rename counts as much as a thousand appends.
 */
export const chooseMoments = (
  events: ReadonlyArray<DiskEvent>,
  count: number,
  rng: Rng,
  { focus = /^/, until }: Scenario
): ReadonlyArray<Moment> => {
  const failedAt = events.findIndex(({ type }) => type === "sync-failed")
  const end = events.findIndex((event) => event.type === "ack" && event.name === until)
  const candidates = events
    .slice(0, end < 0 ? undefined : end)
    // The most is at risk just before a sync ends.
    .map((event, i) => ({ kind: kindOf(event), at: event.type === "synced" ? i : i + 1 }))
    .filter(
      ({ at, kind }) => at > failedAt && at < events.length && focus.test(kind) && !/^(open|syncing)|-shm/.test(kind)
    )
  if (candidates.length === 0) throw new Error(`the record has no event ${focus}`)
  const kinds = rng.shuffle([...Map.groupBy(candidates, ({ kind }) => kind).values()])
  const chosen: Array<Moment> = [{ at: events.length, loss: totalLoss }]
  const drawsMax = 20 * count
  for (let draw = 0; chosen.length < count && draw < drawsMax; draw++) {
    const [{ at }, loss] = [rng.pick(kinds[draw % kinds.length]!), rng.pick(losses)]
    if (!chosen.some((other) => other.at === at && other.loss === loss)) chosen.push({ at, loss })
  }
  return chosen.sort((a, b) => a.at - b.at)
}
