/** A hypervisor stops both clocks of the schedulers' leader, which issues old timestamps after it has been replaced. */
import type { TxnClientService } from "@reefkv/client"
import { Effect } from "effect"
import { freeze } from "../../leases/faults.ts"
import type { Scenario, Scenarios } from "../calm.ts"
import { increment, Transacting, writeAll } from "../transactions/transacting.ts"
import { asSoonAs, production } from "./staleRead.ts"

/** Keys of another region, and too many for async commit. */
const manyKeys = Array.from({ length: 300 }, (_, i) => `other ${i}`)

/**
 * One client reads a key at a new timestamp. Another increments the key with old timestamps, and then the first one
 * commits. If `movesLeader` is set, a store that reaches only the old scheduler becomes the leader in between.
 */
const replacedScheduler = (what: string, alsoWritten: ReadonlyArray<string>, movesLeader: boolean): Scenario => ({
  what,
  options: {
    ...production,
    checksLeases: false,
    members: 3,
    storeKinds: ["separate", "separate", "separate"],
    // The old leader must still have timestamps in its saved window.
    scheduler: { tsoSaveIntervalMs: 1_000 }
  },
  plot: (s) => {
    const { network } = s.cluster
    const group = s.cluster.group!
    const old = group.leader
    const others = group.hosts.filter((host) => host !== old.host)
    const t = new Transacting(s)
    const [early, late] = [t.process(), t.process()]
    t.split("m")
    s.forMs(1_000)
    const add = (client: TxnClientService) =>
      client.transaction((txn) => Effect.tap(increment(txn, "k"), writeAll(alsoWritten)(txn)))
    t.do("an increment", add, late)
    t.read("k", ...alsoWritten)
    const next = s.followers("k")[0]!
    s.until("the leader has a lease", () => old.running?.now() !== undefined)
    const wake = freeze(s.world, old.host)
    const misled = [old.host, late.host, ...(movesLeader ? [next.host] : [])]
    network.partition([misled, others])
    network.partition([
      [old.host],
      [early.host, ...s.stores.map(({ host }) => host).filter((host) => !misled.includes(host))]
    ])
    s.until("another member serves", () => group.leader !== old)

    const step = { hasRead: false, mayCommit: false }
    const waiting = Effect.gen(function* () {
      step.hasRead = true
      while (!step.mayCommit) yield* Effect.sleep(1)
    })
    const first = t.begin(
      "the first increment",
      (client) => client.transaction((txn) => Effect.tap(increment(txn, "k"), waiting)),
      early
    )
    s.until("the first increment has read", () => step.hasRead)
    if (movesLeader) s.transferLeader("k", next)
    wake()
    const hasEnded = () => old.running?.now() === undefined
    const isReady = () => next.running?.storage?.stats().leadersWithoutTimestamp === 0
    if (alsoWritten.length === 0) asSoonAs(s, "one phase is possible", () => isReady() || hasEnded())
    const second = t.begin("the second increment", add, late)
    asSoonAs(s, "the old leader's lease ends", hasEnded)
    s.heal()
    const read = t.end("the second increment", second)
    step.mayCommit = true
    s.assert(t.end("the first increment", first) !== read, "an update is lost")
  }
})

export const oldTimestamps: Scenarios = {
  "lease/old-timestamp-two-phases": replacedScheduler(
    "a two-phase commit with old timestamps is not overwritten",
    manyKeys,
    false
  ),
  "lease/old-timestamp-new-leader": replacedScheduler(
    "a new region leader does not commit below an earlier read",
    [],
    true
  ),
  "lease/old-timestamp-both": replacedScheduler(
    "a new region leader reports no reads that it cannot know",
    manyKeys,
    true
  )
}
