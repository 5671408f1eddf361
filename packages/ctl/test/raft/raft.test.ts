/** Raft state, log and versions: from a running store, then from its files. Both must say the same. */
import { afterAll, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { connect } from "@reefkv/client"
import { MemoryEngine } from "@reefkv/engine-memory"
import { loadEngine } from "@reefkv/node"
import {
  GrpcSchedulerClient,
  SchedulerServer,
  StoreServer,
  schedulerServerLayer,
  storeServerLayer
} from "@reefkv/server"
import { Context, Effect, Exit, Layer, Scope } from "effect"
import { jsonAt as json, runAt } from "../support/runCtl.ts"

const directory = mkdtempSync(join(tmpdir(), "reefkv-raft-"))
afterAll(() => rmSync(directory, { recursive: true }))

const startCluster = async (kind: "sqlite" | "rocksdb") => {
  const scope = Scope.makeUnsafe()
  const { pd, storeId } = await Effect.gen(function* () {
    const scheduler = yield* Layer.build(
      schedulerServerLayer({ host: "127.0.0.1", port: 0 }).pipe(Layer.provide(MemoryEngine.layer()))
    )
    const pd = Context.get(scheduler, SchedulerServer).address
    const engine = yield* loadEngine(kind)
    const options = { host: "127.0.0.1", port: 0, gracefulShutdownMs: 0, apiVersion: "V1" } as const
    const store = yield* Layer.build(
      storeServerLayer({ ...options, status: { host: "127.0.0.1", port: 0 } }).pipe(
        Layer.provide(GrpcSchedulerClient.layer({ endpoints: [pd] })),
        Layer.provide(engine.layer({ directory: join(directory, kind) }))
      )
    )
    return { pd, storeId: Context.get(store, StoreServer).storeId }
  }).pipe(Scope.provide(scope), Effect.runPromise)
  return { pd, storeId, stop: () => Effect.runPromise(Scope.close(scope, Exit.void)) }
}

interface Found {
  readonly store_id: number
  readonly replica: Record<string, unknown> & { readonly id: number; readonly last_index: number }
}

describe.each(["sqlite", "rocksdb"] as const)("with %s", (kind) => {
  test("a stopped store's files show the same log, positions and versions as the running store", async () => {
    const { pd, stop, storeId } = await startCluster(kind)
    const kv = await connect(pd)
    await kv.transaction(async (txn) => void txn.put("city/delft", "first"))
    await kv.transaction(async (txn) => void txn.put("city/delft", "second"))
    await kv.close()
    const regionId = (await json<ReadonlyArray<{ id: number }>>(pd, "regions"))[0]?.id ?? 0
    const id = String(regionId)
    const live = await json<ReadonlyArray<Found>>(pd, "raft", "region", id)
    const liveLog = await json<ReadonlyArray<{ text: string }>>(pd, "raft", "log", id, "--last", "100")
    const liveVersions = await json(pd, "versions", "city/delft")
    const table = String(await runAt(pd, "raft", "region", id))
    expect(await runAt(pd, "raft", "log", "999")).toBe("CtlError: there is no region 999")
    const opened = await runAt(pd, "raft", "region", "--data-dir", join(directory, kind))
    expect(opened).toContain("stop")
    await stop()

    const files = ["--data-dir", join(directory, kind)]
    const nowhere = "127.0.0.1:1"
    const stopped = await json<ReadonlyArray<Found>>(nowhere, "raft", "region", ...files)
    const positions = ({ replica }: Found) => [replica.id, replica.last_index, replica["last_term"], replica["peers"]]
    expect(live).toHaveLength(1)
    expect(live[0]?.store_id).toBe(storeId)
    expect(live[0]?.replica["role"]).toBe("leader")
    expect(stopped.map(positions)).toEqual(live.map(positions))
    expect(stopped[0]?.replica["role"]).toBe("stopped")
    expect(stopped[0]?.replica["applied_index"]).toBe(live[0]?.replica.last_index)
    expect(table).toContain(`region ${id} from -∞ to +∞, epoch v1/c1`)
    expect(table).toMatch(/MATCH {2}NEXT/)

    expect(await json(nowhere, "raft", "log", id, "--last", "100", ...files)).toEqual(liveLog)
    const texts = liveLog.map(({ text }) => text)
    expect(texts[0]).toBe("first entry of a leader")
    expect(texts.filter((text) => /write city\/delft @\d+ \(\d+ B\)/.test(text))).toHaveLength(2)

    expect(await json(nowhere, "mvcc", "city/delft", ...files)).toEqual(liveVersions)
    expect(JSON.stringify(liveVersions)).toMatch(/"second".*"first"/)
    expect(await runAt(nowhere, "raft", "region", "7777", ...files)).toContain("the store has no such region")
  }, 120_000)
})

test("a directory without a store is named", async () => {
  expect(await runAt("127.0.0.1:1", "raft", "region", "--data-dir", join(directory, "absent"))).toContain(
    "this is not the data directory of a store"
  )
})
