/** Named keyspaces of API V2, which PD creates. */
import { deepEqual, equal, match } from "node:assert/strict"
import { collection, unchecked } from "reefkv"
import { check, runPart, take } from "../checks.ts"
import { connectTo, ctl, startCluster } from "../clients.ts"
import { runFeatures } from "../features/sweep.ts"

const notes = collection("notes", { key: [String], value: unchecked<number>() })

await runPart(async () => {
  await using cluster = await startCluster({ apiVersion: "V2" })
  for (const name of ["shop", "blog", "copy"]) await cluster.api.call("v2/keyspaces", { name })
  await check("each keyspace has its own rows, raw keys and changes", async () => {
    await using stack = new AsyncDisposableStack()
    const write = async (keyspace: string) => {
      const db = stack.use(await connectTo(cluster, { keyspace }))
      const since = await db.snapshot().timestamp()
      await db.in(notes).put(keyspace, 1)
      await db.raw.put(keyspace, "raw")
      return { db, keyspace, since }
    }
    for (const { db, keyspace, since } of await Promise.all(["DEFAULT", "shop", "blog"].map(write))) {
      for (const reverse of [false, true]) {
        deepEqual(await db.in(notes).list({ reverse }).keys(), [[keyspace]])
        deepEqual(await Array.fromAsync(db.raw.scan({ reverse }).strings()), [[keyspace, "raw"]])
      }
      deepEqual((await take(1, db.in(notes).watch({ since })))[0]?.key, [keyspace])
    }
    equal(
      await stack
        .use(await connectTo(cluster))
        .in(notes)
        .get("DEFAULT"),
      1
    )
  })
  await check("an unknown keyspace is refused by its name", async () => {
    match(await connectTo(cluster, { keyspace: "absent" }).then(() => "connected", String), /keyspace.*absent/)
  })
  const names = ["transactions", "lists", "watches", "jobs", "sql", "raw-keys", "backup"]
  await check(names.join(", "), () => runFeatures(cluster, "named", names, { keyspace: "shop" }))
  await check("ctl copies a keyspace into another", async () => {
    await ctl(cluster, "--keyspace", "blog", "backup", "blog")
    await ctl(cluster, "--keyspace", "copy", "restore", "blog")
    match(await ctl(cluster, "--keyspace", "copy", "compare", cluster.address, "--other-keyspace", "blog"), /all equal/)
  })
})
