/** Raw reads while a hypervisor stops both clocks of a leader, so that only the clients' clocks show the time that has passed. */
import type { KvError } from "@reefkv/client"
import type { SimStore } from "@reefkv/sim"
import { EMPTY } from "@reefkv/wire"
import { Effect, Stream } from "effect"
import { freeze } from "../../leases/faults.ts"
import type { CalmChange, Scenario, Scenarios } from "../calm.ts"
import { clientOn, type Use } from "../rawClients.ts"
import type { Steps } from "../steps.ts"
import { textOfValue } from "../transactions/transacting.ts"
import { hasLease } from "./staleRead.ts"
import { separate } from "./timestamps.ts"

const options = { ...separate, apiVersion: "DUAL" } satisfies CalmChange
const old = "old"

const get: Use<boolean> = (raw) => Effect.map(raw.get("k"), (value) => textOfValue(value) === old)

/** Each kind of raw read returns true if it finds the old value of "k". The new value is longer, and has a TTL. */
const reads: Readonly<Record<string, Use<boolean>>> = {
  get,
  batchGet: (raw) => Effect.map(raw.batchGet(["k"]), ([value]) => textOfValue(value) === old),
  scan: (raw) => Effect.map(Stream.runCollect(raw.scan()), ([pair]) => textOfValue(pair?.[1]) === old),
  getKeyTtl: (raw) => Effect.map(raw.getKeyTtl("k"), (ttl) => ttl === Number.POSITIVE_INFINITY),
  checksum: (raw) => Effect.map(raw.checksum(), ({ totalBytes }) => totalBytes === `k${old}`.length),
  readBlock: (raw) =>
    Effect.map(raw.readBlock({ start: EMPTY, end: EMPTY }), ({ items }) => textOfValue(items).includes(old)),
  // A swap that gets no answer is not sent again, so it may end without a result.
  compareAndSwap: (raw) =>
    Effect.catchIf(
      Effect.map(raw.compareAndSwap("k", "never", "never"), ({ previous }) => textOfValue(previous) === old),
      (error: KvError) => error.reason === "undetermined",
      () => Effect.succeed(false)
    )
}

type Client = ReturnType<typeof clientOn>

interface Pause {
  /** The clients' last call before the pause. By default it is the read itself. */
  readonly before?: Use<unknown>
  /** True if the pause comes in short steps, between which the leader gets a read of each client. */
  readonly isInSteps?: boolean
}

/** One client for each kind of read asks a leader that has been paused and replaced, after "k" was overwritten. */
const pausedLeader = (what: string, { before, isInSteps = false }: Pause): Scenario => ({
  what,
  options,
  plot: (s, { store: a }) => {
    const writer = clientOn(s, "writer")
    writer((raw) => raw.put("k", old))()
    const clients = Object.entries(reads).map(([name, read]) => ({ name, read, call: clientOn(s, name) }))
    for (const { call, name, read } of clients) {
      if (before !== undefined) call(before)()
      else s.assert(call(read)(), `${name} has not found the first value`)
    }
    s.forMs(500)
    s.until("the leader has a lease", () => hasLease(a))
    s.cutOff(a)
    const wake = pauseUntilReplaced(s, a, isInSteps ? clients.map(({ call }) => call) : [])
    // A write is not sent again, so a read finds the new leader first.
    writer((raw) => Effect.andThen(raw.get("k"), raw.put("k", "the new value", { ttlSeconds: 3_600 })))()
    wake()
    s.assert(hasLease(a), "the old leader has noticed its pause")
    const calls = clients.map(({ call, name, read }) => ({ name, end: call(read) }))
    const wrong = calls.filter(({ end }) => end()).map(({ name }) => name)
    s.assert(wrong.length === 0, `a value that was overwritten was read by ${wrong.join(", ")}`)
  }
})

/** Returns the function that ends the pause. `readers` send a read in each of the leader's short times awake. */
const pauseUntilReplaced = (s: Steps, leader: SimStore, readers: ReadonlyArray<Client>): (() => void) => {
  const { id } = s.region("k")
  const isReplaced = () => s.stores.some((one) => one !== leader && s.status(one, id)?.role === "leader")
  let wake = freeze(s.world, leader.host)
  // Stop well before the lease ends. A later read would wait, and its client would find the new leader.
  for (let step = 0; step < (readers.length > 0 ? 4 : 0); step++) {
    s.forMs(100)
    wake()
    for (const end of readers.map((call) => call(get))) end()
    wake = freeze(s.world, leader.host)
  }
  s.until("another store leads", isReplaced)
  return wake
}

export const rawReads: Scenarios = {
  "lease/raw-reads": pausedLeader("no raw read gets an old value from a leader whose clocks have both stood still", {}),

  "lease/raw-reads-without-reference": pausedLeader("a client's first raw read does not rely on an earlier lease", {
    before: (raw) => raw.delete("absent")
  }),

  "lease/raw-reads-between-pauses": pausedLeader("raw reads between short pauses do not hide them", {
    isInSteps: true
  }),

  "lease/share-of-raw-reads": {
    what: "only the first raw reads of a client ask a quorum",
    options,
    plot: (s) => {
      const call = clientOn(s, "reader")
      const read = (): void => {
        call(get)()
        s.forMs(120)
      }
      for (let i = 0; i < 3; i++) read()
      const byIndex = s.sumOf("readsByIndex")
      for (let i = 0; i < 100; i++) read()
      s.assert(s.sumOf("readsByIndex") === byIndex, "a healthy raw read has asked a quorum")
    }
  }
}
