/** What the scenarios of leases share. They run with the checkers of leases, and also try the wrong read itself. */
import { type MessageTest, type SimStore, typeOf } from "@reefkv/sim"
import type { eraftpb, metapb } from "@reefkv/wire"
import type { CalmChange } from "../calm.ts"
import { bytesOf, type Steps } from "../steps.ts"

/** The timings of production, and links that keep the order of their messages. */
export const production = {
  checksLeases: true,
  store: { raftTickMs: 100, leaseMs: 800, stalePeerCheckMs: 60_000, peerDownMs: 60_000, requestTimeoutMs: 10_000 },
  network: { reorder: false, duplication: 0 }
} satisfies CalmChange

export const isOfType =
  (type: eraftpb.MessageType): MessageTest =>
  (message) =>
    typeOf(message) === type

/** Like `Steps.until`, but looks every millisecond, because the next step must follow within a heartbeat interval. */
export const asSoonAs = (s: Steps, what: string, holds: () => boolean): void =>
  s.run.until(what, () => (holds() ? undefined : "not yet"), 10_000, 1)

export const hasLease = (store: SimStore): boolean => store.running?.router.readNow(bytesOf("k")) !== undefined

/**
 * Gives `rival` a moment to be elected, which is shorter than a lease. If it is elected, overwrites the key "k" there,
 * and asserts that `old` does not read the value "old" afterwards.
 */
export const assertNoStaleRead = (
  s: Steps,
  old: SimStore,
  rival: SimStore,
  region: metapb.Region,
  regionAtOld = region
): void => {
  s.forMs(50)
  if (s.status(rival, region.id)?.role !== "leader") return
  if (s.answerOf(s.askWrite(rival, region, "k", "new"))._tag !== "Written") return
  assertNotRead(s, old, regionAtOld)
}

/** Asserts that the store does not answer a read of "k" with "old" in the next 50 ms. */
export const assertNotRead = (s: Steps, store: SimStore, region: metapb.Region): void => {
  const read = s.askRead(store, region, "k")
  s.forMs(50)
  const { result } = read
  s.assert(
    result?._tag !== "Read" || result.value !== "old",
    `${store.host.name} has read a value that was overwritten`
  )
}
