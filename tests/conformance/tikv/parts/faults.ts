/** Transactions on three stores while stores and PD are killed. A watch, a SQL copy and a continuous backup follow them. */
import { deepEqual, equal, match, ok } from "node:assert/strict"
import { join } from "node:path"
import { open } from "reefkv"
import { openSql } from "reefkv/sql"
import { Rng } from "../../../../packages/sim/src/index.ts"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { findAnomaly } from "../../../sim/src/checkers/isolation.ts"
import { Appends, lists, wordsOf } from "../Appends.ts"
import { check, runPart, step } from "../checks.ts"
import { connectTo, startCluster, startCtl } from "../clients.ts"
import { until } from "../PdApi.ts"
import { splitAndMerge } from "../splitAndMerge.ts"
import type { Server, TikvCluster } from "../TikvCluster.ts"

const commitsMin = 5_000
const workersPerClient = 16
/** The kills are spread by commits, so a slow machine gets the same faults as a fast one. */
const victims = ["store", "pd", "store", "pd", "store"] as const
const commitsWithoutStore = 200
const commitsPerRegionChange = 120
const runTimeoutMs = 1_800_000
const endId = -1

/** The leader of the last rows, which are those in use. Only PD's regions for keyspaces, from `r` on, follow them. */
const busyStore = async ({ api, stores }: TikvCluster): Promise<Server> => {
  const region = (await api.regions()).findLast(({ start_key }) => start_key < "72")
  const store = (await api.stores()).find(({ id }) => id === region?.leader?.store_id)
  return stores.find(({ address }) => address === store?.address) ?? stores[0]!
}

await runPart(async () => {
  await using cluster = await startCluster({ stores: 3, storeSettings: { "cdc.min-ts-interval": "3s" } })
  const events: Array<string> = []
  await using db = await connectTo(cluster, { onEvent: ({ type }) => void events.push(type) })
  await using other = await connectTo(cluster)
  const archive = join(cluster.workplace.directory, "archive")
  const backup = startCtl(cluster, "backup", archive, "--follow", "--interval", "5s")
  await until("the backup follows", async () => (await db.backupStatus())?.state === "following")

  const watch = db.in(lists).watch()
  await watch.ready
  const watching = (async () => {
    const changes = []
    for await (const change of watch) {
      changes.push(change)
      if (change.key[0] === endId) break
    }
    return changes
  })()
  await using sql = openSql(db, [lists])
  const compareSql = async () => {
    const { results, timestamp } = await sql.batch([{ sql: "select _key, words from lists order by 1" }])
    const entries = results[0]?.rows.map(([id, words]) => [[id], { words }])
    deepEqual(entries, await db.snapshot({ timestamp }).in(lists).list().toArray())
    return entries
  }
  await compareSql()

  const appends = new Appends(new Rng(`faults ${seedOr(1)}`))
  const { counts } = appends
  let isOver = false
  const awaitCommits = async (count: number) => {
    while (counts.committed < count && !isOver) await Bun.sleep(100)
  }
  const pause = () => (isOver ? Bun.sleep(100) : awaitCommits(counts.committed + commitsPerRegionChange))
  const changing = await splitAndMerge(cluster, new Set([lists.name]), pause)
  await step(
    "transactions during kills",
    async () => {
      const kill = async () => {
        for (const [i, kind] of victims.entries()) {
          await awaitCommits(((i + 1) * commitsMin) / (victims.length + 2))
          const server = kind === "pd" ? cluster.pd : await busyStore(cluster)
          await server.kill()
          console.log(`      killed ${server.name} after ${counts.committed} commits`)
          if (kind === "store") await awaitCommits(counts.committed + commitsWithoutStore)
          await server.start()
          await cluster.api.awaitReplicas(3)
          await compareSql()
        }
        await awaitCommits(commitsMin)
        isOver = true
      }
      const workers = Array.from({ length: 2 * workersPerClient }, async (_, i) => {
        while (!isOver) await appends.runOne(i % 2 === 0 ? db : other)
      })
      await Promise.all([kill(), ...workers])
      return `${counts.committed} committed, ${counts.unknown} undetermined, ${counts.failed} failed attempts`
    },
    runTimeoutMs
  )
  await check("regions have changed", changing.stop)
  await check("the history is strictly serializable", async () => {
    await appends.readAll(db)
    equal(findAnomaly(appends.history, "serializable"), undefined)
  })
  await db.in(lists).put(endId, { words: "end" })
  const rows = await db.in(lists).list().toArray()
  await check("the watch has each change once, in order", async () => {
    const changes = await watching
    const seen = new Map<number, Array<string>>()
    for (const [i, { key, revision, value }] of changes.entries()) {
      ok(revision >= (changes[i - 1]?.revision ?? 0n), `the revision ${revision} came late`)
      deepEqual(wordsOf(value).slice(0, -1), seen.get(key[0]) ?? [])
      seen.set(key[0], wordsOf(value))
    }
    deepEqual(seen, new Map(rows.map(([[id], row]) => [id, wordsOf(row)])))
    return `${changes.length} changes`
  })
  await check("the SQL copy has the rows", async () => {
    deepEqual(await compareSql(), rows)
    return `${rows.length} rows, builds: ${events.filter((type) => type === "sql-build").length}`
  })
  await check("the continuous backup has the rows", async () => {
    match((await backup.stop("SIGINT")).stderr, /has all changes/)
    await using copy = await open()
    await copy.restore(archive)
    deepEqual(await copy.in(lists).list().toArray(), rows)
  })
  await check("reads from replicas have the rows", async () => {
    for (const _ of cluster.stores)
      deepEqual(await db.snapshot({ fromReplicas: true }).in(lists).list().toArray(), rows)
  })
})
