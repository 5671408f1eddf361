/** Options and steps for scenarios in which stores take timestamps from a scheduler in their process. */
import type { SimStore } from "@reefkv/sim-world/internal"
import type { CalmChange } from "../calm.ts"
import type { Steps } from "../steps.ts"

/** A store declines after the end of the scheduler's window of timestamps, which grows to this with the age of the term. */
const windowMs = 2_000

/** Every store takes timestamps, unless the single scheduler is paused. */
export const nodes: CalmChange = { storeKinds: ["node", "node", "node"], scheduler: { tsoSaveIntervalMs: windowMs } }
/** Only one store takes timestamps. */
export const nodesInGroup: CalmChange = { ...nodes, members: 3 }

/** Moves the leader of the key's region to the store that has the scheduler's leader, whose window then outlasts an election. */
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
  // With a correct clock, the successor would wait until the old leader's window has ended.
  for (const other of others) other.wallSkewMs += windowMs
  network.partition([[host], others])
  host.pause()
  s.until("another member serves", () => scheduler.host !== host && scheduler.service !== undefined)
  return () => host.resume()
}
