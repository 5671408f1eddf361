/** The regions change between the reads of a case and its first commit. When they are split, each key has a region of its own. */
import { expect } from "bun:test"
import { makeRouting, rawClientOver } from "@reefkv/client"
import { hex } from "@reefkv/wire"
import { Effect } from "effect"
import { mergeTiming } from "../../../packages/embedded/src/host/SmallRegions.ts"
import { formOf } from "../../../packages/embedded/src/inProcess/StorePart.ts"
import { virtualStore } from "../virtualStore.ts"
import { testTable } from "./testTable.ts"

const openStore = async () => {
  const timing = { ...mergeTiming }
  mergeTiming.lookEveryMs = 50
  const { clock, close, parts, process, run, store } = await virtualStore()
  const [part] = parts
  const form = formOf(part)
  const wires = { ...form, pd: part.pd, makeStores: () => Effect.succeed(part.stores), options: {} }
  // The calls for regions belong to the raw client. With this codec they apply to the keys of transactions.
  const regions = rawClientOver(await run(makeRouting({ ...wires, codec: form.txnCodec })))
  const count = async () => (await run(regions.regions())).length
  const known = new Set<string>()
  return {
    /** Splits at the keys that were written since the last call. */
    split: async () => {
      const all = (await store.snapshot().scan({ keysOnly: true }).toArray()).map(([key]) => key)
      const keys = all.filter((key) => !known.has(hex(key)))
      for (const key of keys) known.add(hex(key))
      await run(regions.splitRegions(keys))
      expect(await count()).toBeGreaterThan(2)
    },
    merge: async () => {
      while ((await count()) > 1) await clock.pause(mergeTiming.lookEveryMs)
    },
    databases: [process()],
    ttlMs: 5_000,
    pass: (ms) => clock.pause(ms),
    [Symbol.asyncDispose]: () => close().finally(() => Object.assign(mergeTiming, timing))
  }
}

testTable("across a split", async () => {
  const deployment = await openStore()
  return { ...deployment, beforeCase: deployment.merge, beforeCommit: deployment.split }
})

testTable("across a merge", async () => {
  const deployment = await openStore()
  return { ...deployment, beforeCase: deployment.split, beforeCommit: deployment.merge }
})
