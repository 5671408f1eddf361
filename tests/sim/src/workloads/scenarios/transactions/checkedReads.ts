/** Serializable transactions whose reads the store checks in their prewrite. */
import type { KvError, Transaction } from "@reefkv/client"
import type { SimStore } from "@reefkv/sim"
import { Effect, Stream } from "effect"
import type { Scenarios } from "../calm.ts"
import type { Steps } from "../steps.ts"
import { Transacting } from "./transacting.ts"

type Finds = (txn: Transaction, key: string) => Effect.Effect<boolean, KvError>
const byKey: Finds = (txn, key) => Effect.map(txn.get(key), (value) => value !== undefined)
const byRange: Finds = (txn, prefix) => Effect.map(Stream.runCollect(txn.scan({ prefix })), ({ length }) => length > 0)

/**
 * Disturbs the cluster while both prewrites are held. Calling `commitZ` lets only the transaction that writes "z"
 * finish.
 */
type Disturb = (s: Steps, t: Transacting, commitZ: () => void) => void

/**
 * Attempts a write skew. Two transactions each read the key that the other transaction writes, and their prewrites are
 * held. Exactly one of them may commit having found nothing.
 */
const skew = (s: Steps, finds: Finds, disturb: Disturb): void => {
  const t = new Transacting(s)
  const { network } = s.cluster
  const begin = (read: string, written: string) => {
    const process = t.process()
    const body = (txn: Transaction) => Effect.tap(finds(txn, read), () => Effect.sync(() => txn.put(written, "new")))
    const begun = t.begin("a transaction", (client) => client.transaction(body, { isolation: "serializable" }), process)
    return { host: process.host, end: () => t.end(`the write of ${written}`, begun) }
  }
  s.hand(({ label }) => (label.endsWith("KvPrewrite") ? "hold" : "pass"))
  const [a, z] = [begin("z", "a"), begin("a", "z")]
  s.until("the prewrites are held", () => network.holding === 2)
  s.hand(({ from, label }) => (from === a.host && label.endsWith("KvPrewrite") ? "hold" : "pass"))
  disturb(s, t, () => {
    network.release(({ from }) => from === z.host)
    z.end()
  })
  s.hand(undefined)
  network.release()
  s.assert(a.end() !== z.end(), "write skew: no order of the two transactions explains their reads")
}

const whileProposed: Disturb = (s) => {
  s.hand(({ label }) => (label.startsWith("raft") ? "hold" : "pass"))
  s.cluster.network.release(({ label }) => label.endsWith("KvPrewrite"))
  s.forMs(20)
}
const afterSplit: Disturb = (s, t, commitZ) => {
  const [left, right] = t.splitOverStores("m")
  // Keep the replica of "z" outdated on the store that leads "a".
  s.cluster.network.cut(right.host, left.host)
  commitZ()
}
const atNewLeader: Disturb = (s, _, commitZ) => {
  const old = s.leader("z").store
  const next = s.followers("z")[0] as SimStore
  s.transferLeader("z", next)
  s.cluster.network.cut(next.host, old.host)
  commitZ()
}

const scenariosOf = (name: string, finds: Finds): Scenarios => ({
  [`txn/checked-${name}-while-proposed`]: {
    what: `the store's check of a ${name} notices a commit that is not applied yet`,
    plot: (s) => skew(s, finds, whileProposed)
  },
  [`txn/checked-${name}-after-a-split`]: {
    what: `a store does not check a ${name} that has gone to another region`,
    plot: (s) => skew(s, finds, afterSplit)
  },
  [`txn/checked-${name}-at-a-new-leader`]: {
    what: `the check of a ${name} notices a commit that the earlier leader has missed`,
    plot: (s) => skew(s, finds, atNewLeader)
  }
})

export const checkedReads: Scenarios = {
  ...scenariosOf("key", byKey),
  ...scenariosOf("range", byRange),
  "txn/checked-after-a-snapshot": {
    what: "a checked commit is after each snapshot that was taken before it, also one that has read nothing yet",
    plot: (s) => {
      const found = new Transacting(s).do("a snapshot during a transaction", (client) => {
        const earlier = client.snapshot()
        const body = Effect.fnUntraced(function* (txn: Transaction) {
          yield* txn.get("a")
          txn.put("z", "new")
          yield* earlier.timestamp
        })
        return Effect.flatMap(client.transaction(body, { isolation: "serializable" }), () => earlier.get("z"))
      })
      s.assert(found === undefined, "the snapshot sees a later write")
    }
  }
}
