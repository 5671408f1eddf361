/** Chooses when the power fails, and what is lost. */
import type { Rng } from "@reefkv/sim"
import { losses as allLosses, type Loss, totalLoss } from "./disk/Disk.ts"
import { type DiskEvent, kindOf } from "./disk/DiskEvent.ts"
import type { Scenario } from "./scenarios/Scenario.ts"

export interface Moment {
  /** The number of events before the power loss. */
  readonly at: number
  readonly loss: Loss
}

/** The kind of each event. The first sync after a write at the start of a file is a kind of its own: a reuse is most at risk then. */
const kindsOf = (events: ReadonlyArray<DiskEvent>): ReadonlyArray<string> => {
  const restarted = new Set<string>()
  return events.map((event) => {
    if (event.type === "write" && event.at === 0) restarted.add(event.path)
    return event.type === "synced" && restarted.delete(event.path) ? `${kindOf(event)} with a new head` : kindOf(event)
  })
}

/**
 * Returns up to `count` moments in their order. The last one is after the end of the program. Every kind of event gets the
 * same share, so that one rename counts as much as a thousand appends.
 */
export const chooseMoments = (
  events: ReadonlyArray<DiskEvent>,
  count: number,
  rng: Rng,
  { focus = /^/, losses = allLosses, until }: Scenario
): ReadonlyArray<Moment> => {
  const failedAt = events.findIndex(({ type }) => type === "sync-failed")
  const end = events.findIndex((event) => event.type === "ack" && event.name === until)
  const candidates = kindsOf(events.slice(0, end < 0 ? undefined : end))
    // The most is at risk just before a sync ends.
    .map((kind, i) => ({ kind, at: events[i]!.type === "synced" ? i : i + 1 }))
    .filter(
      ({ at, kind }) => at > failedAt && at < events.length && focus.test(kind) && !/^(open|syncing)|-shm/.test(kind)
    )
  if (candidates.length === 0) throw new Error(`the record has no event ${focus}`)
  const kinds = rng.shuffle([...Map.groupBy(candidates, ({ kind }) => kind).values()])
  const chosen: Array<Moment> = [{ at: events.length, loss: totalLoss }]
  const drawsMax = 20 * count
  for (let draw = 0; chosen.length < count && draw < drawsMax; draw++) {
    const [{ at }, loss] = [rng.pick(kinds[draw % kinds.length]!), rng.pick(losses)]
    // Other sectors are lost each time, so such a loss is worth repeating.
    const isNew = loss.bytes === "sectors" || !chosen.some((other) => other.at === at && other.loss === loss)
    if (isNew) chosen.push({ at, loss })
  }
  return chosen.sort((a, b) => a.at - b.at)
}
