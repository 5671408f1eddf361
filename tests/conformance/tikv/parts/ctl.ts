/** The commands of `ctl` under PD. The move runs `restore` and `compare`. */
import { equal, match } from "node:assert/strict"
import { join } from "node:path"
import { collection, queue } from "reefkv"
import { z } from "zod"
import { check, runPart } from "../checks.ts"
import { connectTo, ctl, outputOf, startCluster, startCtl } from "../clients.ts"
import { until } from "../PdApi.ts"

const users = collection("users", { key: [Number], value: z.object({ city: z.string() }), index: ["city"] })
const mails = queue("mails", { value: z.string() })

await runPart(async () => {
  await using cluster = await startCluster()
  const { api } = cluster
  /** The commands in their order, each with what it must print. */
  const run = async (commands: Readonly<Record<string, RegExp>>, code = 0) => {
    for (const [line, pattern] of Object.entries(commands))
      await check(line, async () => match(await outputOf(startCtl(cluster, ...line.split(" ")), code), pattern))
  }
  await using db = await connectTo(cluster)
  await db.in(users).put(1, { city: "Oslo" })
  await db.in(mails).send("welcome", { delay: "1h" })
  await Bun.write(join(cluster.workplace.directory, "keys.jsonl"), '{"key":"k1","value":"first"}\n')
  await run({
    "import --txn keys.jsonl": /1 key/,
    "get --txn k1": /first/,
    "scan --txn --reverse --prefix k": /k1.*first/,
    "versions k1": /first/,
    collections: /users/,
    "rows users": /Oslo/,
    "row users 1": /Oslo/,
    "sql select(city)from(users)": /Oslo/,
    "queue pause mails": /Paused/,
    queues: /mails/,
    "queue delayed mails": /welcome/,
    "check-indexes": /users/,
    "export --collection users users.csv": /1 row/,
    "import --collection users --overwrite --type city=string users.csv": /1 row/,
    "backup full": /keys/,
    "backup next --since full": /key/,
    "backup verify next": /is intact/,
    "split k2 k5": /k2 +k5/
  })
  await until("PD has the new regions", async () =>
    (await api.regions()).some((one) => one.start_key.startsWith("6B35"))
  )
  const [source, target] = (await api.regions())
    .filter(({ start_key }) => start_key.startsWith("6B"))
    .map(({ id }) => id)
  const { address, id } = (await api.stores())[0]!
  await run({
    status: /1 of 1 send heartbeats/,
    stores: new RegExp(address),
    [`label ${id} zone=north`]: /north/,
    [`store ${id}`]: /north/,
    "member list": new RegExp(cluster.address),
    regions: /k5/,
    [`region ${source}`]: /k2/,
    "region-for-key k3": /k2/,
    [`merge ${source} ${target}`]: new RegExp(`${target} +k2 `)
  })
  await run({ schedulers: /ReefKV/, [`raft region ${target}`]: /ReefKV/, "consistency-check": /ReefKV/ }, 1)
  await check("config sets a duration and a number", async () => {
    await ctl(cluster, "config", "max-store-down", "10m")
    await ctl(cluster, "config", "leader-schedule-limit", "5")
    const schedule = await api.call<Record<string, unknown>>("v1/config/schedule")
    equal(schedule["max-store-down-time"], "10m0s")
    equal(schedule["leader-schedule-limit"], 5)
    match(await ctl(cluster, "config", "max-store-down"), /10m/)
  })
  await check("status reports missing replicas", async () => {
    await using small = await startCluster({ pdSettings: { "replication.max-replicas": 3 } })
    match((await startCtl(small, "status").awaitEnd()).lines.join("\n"), /fewer replicas than wanted/)
  })
})
