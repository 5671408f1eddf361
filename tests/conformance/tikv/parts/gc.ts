/** The collection of old versions. Backups hold the safe point back, so these checks have clusters of their own. */
import { equal, ok } from "node:assert/strict"
import type { Database } from "reefkv"
import { check, reasonOf, runPart, take } from "../checks.ts"
import { connectTo, startCluster } from "../clients.ts"
import { decodeUtf8 } from "../features/Scenario.ts"
import { until } from "../PdApi.ts"

const key = "note"
/** The least that the option accepts. */
const tikvHistoryMs = 60_000

/** Returns a timestamp between two versions. */
const writeTwice = async (db: Database): Promise<bigint> => {
  await db.raw.transaction((tx) => tx.put(key, "old"))
  const timestamp = await db.raw.snapshot().timestamp()
  await db.raw.transaction((tx) => tx.put(key, "new"))
  return timestamp
}

const awaitRefusal = async (db: Database, timestamp: bigint): Promise<void> => {
  let outcome: unknown
  await until("the old version is not served", async () => {
    outcome = await db.raw
      .snapshot({ timestamp })
      .get(key)
      .then(decodeUtf8, ({ code }) => code)
    return outcome !== "old"
  })
  equal(outcome, "history-collected")
  equal(await reasonOf(take(1, db.raw.watch({ prefix: key, since: timestamp }))), "too-old")
  equal(decodeUtf8(await db.raw.snapshot().get(key)), "new")
}

const checkOn = async (apiVersion: "V1" | "V2"): Promise<void> => {
  await using cluster = await startCluster({ apiVersion })
  // A read holds the safe point for 11 minutes, so no read may precede this check.
  await check(`tikvHistoryMs on ${apiVersion}`, async () => {
    const startedMs = Date.now()
    await using db = await connectTo(cluster, { tikvHistoryMs })
    const timestamp = await writeTwice(db)
    const safePoint = async () => (await cluster.api.call<{ gc_safe_point: number }>("v1/gc/safepoint")).gc_safe_point
    await until("the safe point passes", async () => (await safePoint()) > timestamp)
    ok(Date.now() - startedMs >= tikvHistoryMs, "the history was too short")
    await awaitRefusal(db, timestamp)
  })
  await check(`collectGarbage on ${apiVersion}`, async () => {
    await using db = await connectTo(cluster)
    const timestamp = await writeTwice(db)
    await until("the safe point passes", async () => (await db.raw.collectGarbage({ historyMs: 1_000 })) > timestamp)
    await awaitRefusal(db, timestamp)
  })
}

await runPart(() => Promise.all([checkOn("V1"), checkOn("V2")]))
