import { expect, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { SchedulerClient, type SchedulerClientService } from "@reefkv/core"
import { MemoryEngine, MemoryRaftLog } from "@reefkv/engine-memory"
import { engineFactory } from "@reefkv/engine-sqlite"
import { metapb } from "@reefkv/wire"
import { Effect, Layer } from "effect"
import { withKindCheck } from "../../src/store/checkStoreKind.ts"
import { layer, layerInDirectory } from "../../src/storeServer.ts"
import { run } from "../support/store.ts"

const refusal = "store 1 at tikv:20160 runs TiKV"
const options = { host: "127.0.0.1", port: 0, gracefulShutdownMs: 0 }

/** Like PD, it accepts any store. Store 1 is TiKV's, and store 2 is ours. */
const pdOf = (registered: Array<number> = []) =>
  ({
    isBootstrapped: Effect.succeed(true),
    servesDual: Effect.succeed(false),
    getAllStores: Effect.succeed([
      metapb.Store.create({ id: 1, address: "tikv:20160", deployPath: "/bin" }),
      metapb.Store.create({ id: 2 })
    ]),
    putStore: ({ id }) => Effect.sync(() => void registered.push(id))
  }) as SchedulerClientService

test("a new store refuses TiKV's cluster before it creates a file or asks for an id", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-kind-"))
  try {
    const inMemory = Layer.provide(layer(options), [MemoryEngine.layer(), MemoryRaftLog.layer()])
    for (const store of [layerInDirectory(options, engineFactory, { directory: join(directory, "new") }), inMemory]) {
      const error = await run(Layer.build(store).pipe(Effect.provideService(SchedulerClient, pdOf()), Effect.flip))
      expect(error.message).toContain(refusal)
    }
    expect(readdirSync(directory)).toEqual([])
  } finally {
    rmSync(directory, { recursive: true })
  }
})

test.each([true, false])(
  "under PD a member registers, but not a store that only has an id (probe: %p)",
  async (isProbe) => {
    const registered: Array<number> = []
    const put = (id: number) =>
      withKindCheck(pdOf(registered)).putStore(metapb.Store.create({ id, run: metapb.StoreRun.create({ isProbe }) }))
    await run(put(2))
    expect((await run(Effect.flip(put(3)))).message).toContain(refusal)
    expect(registered).toEqual([2])
  }
)
