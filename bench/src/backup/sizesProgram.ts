/** One step of sizes.ts, as an application would do it. It prints its cost as JSON. */
import { type Database, open } from "reefkv"
import { until } from "../process/child.ts"
import { memoryOf } from "../process/procfs.ts"
import { keyOf, seedDefault, seededRandom, valuesOf } from "../process/seeded.ts"
import type { Cost } from "./sizes.ts"

const valueBytes = 1_000
const keysPerTransaction = 200
const waitMsMax = 600_000

const [step, directory = "", to = "", megabytes] = process.argv.slice(2)
const keys = (Number(megabytes) * 1_000_000) / valueBytes

const write = async (db: Database, every: number): Promise<void> => {
  const valueOf = valuesOf(seededRandom(seedDefault + every), valueBytes)
  for (let from = 0; from < keys; from += keysPerTransaction * every) {
    await db.raw.transaction((tx) => {
      for (let i = from; i < Math.min(keys, from + keysPerTransaction * every); i += every) tx.put(keyOf(i), valueOf())
    })
  }
}

const startMs = performance.now()
const before = process.cpuUsage()
const db = await open(directory, step === "fill" ? {} : { backup: { to, restoreIfEmpty: step === "restore" } })
if (step === "fill") await write(db, 1)
if (step === "change") await write(db, 5)
if (step === "backup") {
  await until("the base", waitMsMax, async () => ((await db.backupStatus())?.state === "following" ? true : undefined))
}
const { system, user } = process.cpuUsage(before)
const cost: Cost = {
  seconds: (performance.now() - startMs) / 1_000,
  cpuSeconds: (user + system) / 1e6,
  peakMegabytes: memoryOf(process.pid).peakBytes / 1e6
}
if ((await db.raw.snapshot().get(keyOf(keys - 1))) === undefined) throw new Error("the last key is missing")
await db.close()
console.log(JSON.stringify(cost))
