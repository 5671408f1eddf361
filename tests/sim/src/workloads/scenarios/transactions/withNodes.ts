/** Options and steps for scenarios in which stores take timestamps from a scheduler in their process. */
import type { SimStore } from "@reefkv/sim"
import type { CalmChange } from "../calm.ts"
import type { Steps } from "../steps.ts"

/**
 * The maximum length of the scheduler's reserved timestamp window, which grows with the age of the term. After the
 * window's end, a store declines to obtain timestamps.
 */
const windowMs = 2_000

/** Options for nodes with a single scheduler. Every store can obtain timestamps, unless the scheduler is paused. */
export const nodes: CalmChange = { storeKinds: ["node", "node", "node"], scheduler: { tsoSaveIntervalMs: windowMs } }
/** Options for nodes with a scheduler group. Only the store beside the group's leader can obtain timestamps. */
export const nodesInGroup: CalmChange = { ...nodes, members: 3 }

/**
 * Moves the leader of the key's region to the store beside the scheduler group's leader. First waits until that
 * scheduler's timestamp window is long enough to outlast an election.
 */
export const leadBesideScheduler = (s: Steps, key: string): SimStore => {
  s.forMs(windowMs)
  const find = () => s.stores.find((store) => store.localTso() !== undefined)
  s.until("a member has the lease", () => find() !== undefined)
  const store = find()!
  s.transferLeader(key, store)
  s.forMs(50)
  return store
}

/** Pauses the scheduler's leader until it is replaced. The returned function resumes it, cut off from the other members. */
export const deposeScheduler = (s: Steps): (() => void) => {
  const { network, scheduler } = s.cluster
  const { host } = scheduler
  const others = scheduler.hosts.filter((one) => one !== host)
  // Set the other members' clocks ahead. With a correct clock, the successor would wait until the old leader's
  // timestamp window has ended.
  for (const other of others) other.wallSkewMs += windowMs
  network.partition([[host], others])
  host.pause()
  s.until("another member serves", () => scheduler.host !== host && scheduler.service !== undefined)
  return () => host.resume()
}
