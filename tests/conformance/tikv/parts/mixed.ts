/** The two kinds of store cannot read each other's snapshots, so a cluster must not get both. */
import { equal, match, notEqual } from "node:assert/strict"
import { flagArgs, freeAddresses } from "@reefkv/node/testing"
import { check, runPart } from "../checks.ts"
import { startCluster } from "../clients.ts"
import { runFeatures } from "../features/sweep.ts"
import { waitTimeoutMs } from "../PdApi.ts"
import type { TikvCluster } from "../TikvCluster.ts"

const cause = /TiKV.*ReefKV|ReefKV.*TiKV/

const startOurStore = ({ address, workplace }: TikvCluster) => {
  const [own = "", status = ""] = freeAddresses(2)
  const addresses = { "server.addr": own, "server.status-addr": status, "pd.endpoints": address }
  // With the same API version, only the kind of the store can be the cause of a refusal.
  return workplace.start("store", flagArgs({ ...addresses, "storage.data-dir": "ours", "storage.api-version": "v1" }))
}

const checkUnharmed = async (cluster: TikvCluster): Promise<void> => {
  equal((await cluster.api.stores()).length, 1)
  await runFeatures(cluster, "mixed", ["watches"])
}

await runPart(async () => {
  for (const [name, options] of Object.entries({ PD: {}, "our scheduler": { schedulerFlags: {} } })) {
    await check(`our store does not join TiKV's under ${name}`, async () => {
      await using cluster = await startCluster(options)
      const { code, stderr } = await startOurStore(cluster).awaitEnd(waitTimeoutMs)
      notEqual(code, 0)
      match(stderr, cause)
      await checkUnharmed(cluster)
    })
  }
  await check("TiKV's store does not join ours under our scheduler", async () => {
    await using cluster = await startCluster({ stores: 0, schedulerFlags: {} })
    await startOurStore(cluster).waitForLine(/listening on/, waitTimeoutMs)
    match(await cluster.addStore().then(() => "it has joined", String), cause)
    await checkUnharmed(cluster)
  })
})
