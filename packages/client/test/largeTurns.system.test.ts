/** A transaction that keeps losing locks all keys that its runs have in common. The simulator has the scenarios with many writers. */
import { expect, test } from "bun:test"
import { kvrpcpb } from "@reefkv/wire"
import { withClients } from "./tikv/withClients.ts"

test.each(["V1", "V2"] as const)("TiKV with API %s gets the locks of a large turn in batches", async (apiVersion) => {
  await using t = await withClients({ apiVersion })
  const [kv, other] = [await t.connect(), await t.connect()]
  const keys = Array.from({ length: 600 }, (_, i) => `k${String(i).padStart(3, "0")}`)
  let runs = 0
  await kv.transaction(
    async (tx) => {
      await tx.get("start")
      for (const key of keys) tx.insert(key, "large")
      // The first two runs lose at different keys, whose values stay as they were.
      if (++runs < 3) await other.transaction((small) => small.delete(keys[100 * runs]))
    },
    { timeoutMs: 100_000 }
  )
  expect(runs).toBe(3)
  expect(await other.snapshot().getString(keys[300])).toBe("large")
  const batches = t.sent(/KvPessimisticLock/).filter(({ checkExistence }) => checkExistence)
  expect(batches.length).toBeWithin(2, 12)
  for (const batch of batches) {
    expect(batch).toMatchObject({ returnValues: false, wakeUpMode: kvrpcpb.PessimisticLockWakeUpMode.WakeUpModeNormal })
  }
})
