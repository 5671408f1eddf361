/** Programs without a schema: counters, locks and raw bytes. */

import type { Program } from "../side/Program.ts"
import { pause } from "../side/virtualClock.ts"
import { brief, isRealTime } from "../side/way.ts"
import { followed, ignoreError } from "./rows.ts"

const counterSteps = (p: Program) => {
  const { db } = p
  const key = () => (p.mistake(0.05) ? p.rng.pick([[], undefined, [{}]]) : p.rng.pick(["a", ["a"], ["a", 1], 2n]))
  const amount = () => (p.mistake(0.1) ? p.rng.pick([1, "1", 2n ** 63n, 2n ** 70n]) : p.rng.pick([1n, -3n, 0n]))
  const add = (counters) => counters.add(key(), amount(), p.some({ ttl: p.rng.pick([brief("1s"), "1h"]) }, 0.5))
  const read = async (counters) => [await counters.total(key()), await counters.expiresIn(key())]
  const ttl = () => (p.mistake(0.1) ? p.rng.pick([undefined, 5, "0s"]) : brief("2s"))
  return {
    add: () => add(db),
    "adds that are not awaited": () => Promise.allSettled([add(db), add(db), add(db)]).then(ignoreError),
    total: () => read(db),
    "snapshot: total": () => read(db.snapshot()),
    "transaction: add": () => db.transaction(async (tx) => [await add(tx), await read(tx)]),
    counters: async () => {
      const options = p.some({ prefix: "a", reverse: true, limit: 2 }, 0.5)
      await add(db)
      return [await db.counters(options).toArray(), await db.snapshot().counters(options).keys()]
    },
    deleteCounter: () => db.deleteCounter(key()),
    deleteCounters: () => db.deleteCounters({ prefix: key() }),
    "transaction: deleteCounter": () =>
      db.transaction(async (tx) => [await add(tx), await tx.deleteCounter(key()), await tx.counters().toArray()]),
    "time passes": () => pause(1_500),
    lock: () =>
      db.lock(
        key(),
        { ttl: ttl(), signal: new AbortController().signal, ...p.some({ deleteOnRelease: true }) },
        async (lease) => {
          await pause(isRealTime ? 1 : p.rng.pick([1, 3_000]))
          await add(db)
          if (p.mistake(0.3)) throw new Error("failed")
          return [typeof lease.token, lease.signal.aborted]
        }
      ),
    "lock that is held": async () => {
      const holder = db.lock("held", { ttl: "2s" }, async ({ token }) => pause(1_000).then(() => token))
      await pause(100)
      const options = { ttl: "2s", wait: p.mistake(0.4) ? "100ms" : "5s" }
      const second = db.lock("held", options, async ({ token }) => token > (await holder))
      return (await Promise.allSettled([holder, second]))[1]
    },
    backupStatus: () => db.backupStatus()
  }
}

const rawSteps = (p: Program) => {
  const { raw } = p.db
  const key = () => (p.mistake(0.05) ? p.rng.pick(["", 1, undefined]) : p.rng.pick(["ka", "kb", Buffer.from("kc")]))
  const value = () => (p.mistake(0.05) ? p.rng.pick(["", 1, null]) : p.rng.pick(["1", "é", new Uint8Array([0, 255])]))
  const range = () => p.rng.pick([{ prefix: "k" }, { start: "kb", end: "l" }])
  const scan = async (source) => {
    const options = { ...range(), ...p.some({ limit: 2, reverse: true, keysOnly: true }) }
    await source.scan(options).toArray()
    return [
      await Array.fromAsync(source.scan(options).strings()),
      (await Array.fromAsync(source.scan(options).pages())).flat()
    ]
  }
  const read = async (source) => {
    await source.get(key())
    await source.getString(key())
    await source.getMany([key(), key()])
    return scan(source)
  }
  const inspect = async (view) => {
    await view.timestamp()
    if (!isRealTime) await view.leadMs?.()
    view.hold?.().release()
    return read(view)
  }
  const write = () =>
    raw.transaction(async (txn) => {
      await txn.getForUpdate(key())
      await txn.lock([key()])
      txn.allowTimeFor(10, 1_000)
      txn.limitCommit({ timestamp: 2n ** 62n, renew: async () => 2n ** 62n })
      txn.delete(key())
      txn.put(key(), value())
      txn.insert(p.mistake(0.3) ? key() : `k${p.rng.u32()}`, value())
      return [txn.isolation, txn.signal.aborted, await inspect(txn)]
    })
  return {
    put: () => raw.put(key(), value(), p.some({ ttlSeconds: isRealTime ? 3_600 : 2 })),
    putMany: () =>
      raw.putMany([
        [key(), value()],
        [key(), value()]
      ]),
    delete: () => raw.delete(key()),
    deleteMany: () => raw.deleteMany([key(), key()]),
    deleteRange: () => raw.deleteRange(range()),
    compareAndSwap: () => raw.compareAndSwap(key(), p.rng.pick([undefined, "1"]), value()),
    getTtl: () => raw.getTtl(key()),
    // It includes the prefix of API V2, which an embedded store has and a node by default has not.
    ...(!isRealTime && { checksum: () => raw.checksum(range()) }),
    reads: () => read(raw),
    transaction: write,
    snapshot: () => inspect(raw.snapshot()),
    watch: () =>
      followed(
        (signal) => raw.watch({ prefix: "k", signal }),
        () => write().catch(ignoreError)
      ),
    collectGarbage: () => raw.collectGarbage({ historyMs: 60_000 })
  }
}

export const counters = async (p: Program): Promise<void> => {
  await p.open()
  for (let round = 0; round < (p.number === 0 ? 1 : 3); round++) {
    await p.shuffled(p.withoutTimed(counterSteps(p), ["time passes", "lock that is held"]))
    await p.shuffled(p.withoutTimed(rawSteps(p), ["getTtl", "watch", "collectGarbage"]))
  }
}
