/** `remove-store`, with real processes. */
import { expect, test } from "bun:test"
import { awaitCondition, startCluster } from "@reefkv/process/testing"
import { runAt } from "./support/runCtl.ts"

const testTimeoutMs = 120_000

const awaitOutput = (text: string, pd: string, ...args: ReadonlyArray<string>) =>
  awaitCondition(`${args[0]} prints ${text}`, async () =>
    String(await runAt(pd, ...args)).includes(text) ? true : undefined
  )

test(
  "a running store is removed and no longer ready, and the command can be repeated",
  async () => {
    await using cluster = await startCluster({ stores: 3, engine: "memory" })
    const pd = cluster.scheduler.address
    const { statusAddress, storeId } = await cluster.addStore()
    const removed = [`store ${storeId} is removed: stop its process, and delete its data directory`]
    expect(await runAt(pd, "remove-store", `${storeId}`)).toEqual(removed)
    expect(await runAt(pd, "remove-store", `${storeId}`)).toEqual(removed)
    await awaitOutput(
      `not ready: the scheduler rejects this store: store ${storeId} is a tombstone`,
      pd,
      "ready",
      statusAddress
    )
    await awaitOutput("All is well", pd, "status")
  },
  testTimeoutMs
)
