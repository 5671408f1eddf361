/** One step of restores.ts, with the package of the checkout `root`. It prints its cost as JSON. */
import { join } from "node:path"
import type * as Reefkv from "reefkv"
import { until } from "../process/child.ts"
import { memoryOf } from "../process/procfs.ts"
import { seedDefault, seededRandom } from "../process/seeded.ts"
import type { Cost } from "./sizes.ts"

const rowBytes = 500
const rowsPerTransaction = 200
const customers = 1_000
/** One row in so many is written after the base, so that the restore also applies a log. */
const rowsPerLoggedRow = 20
const waitMsMax = 600_000

const [root = "", step, target = "", to = "", megabytes] = process.argv.slice(2)
const { collection, connect, open, unchecked }: typeof Reefkv = await import(join(root, "packages/reefkv/src/index.ts"))
const rows = Math.ceil((Number(megabytes) * 1_000_000) / rowBytes)
const orders = collection("orders", {
  key: [Number],
  value: unchecked<{ customer: number; reference: string; note: string }>(),
  index: ["customer", "reference"]
})

const random = seededRandom(seedDefault)
const word = (): string =>
  Math.floor(random() * 36 ** 6)
    .toString(36)
    .padStart(6, "0")
const words = Array.from({ length: 2_000 }, word)
const note = (): string => Array.from({ length: 64 }, () => words[Math.floor(random() * words.length)]).join(" ")

const write = async (db: Reefkv.Database, first: number, end: number): Promise<void> => {
  for (let from = first; from < end; from += rowsPerTransaction) {
    await db.transaction(async (tx) => {
      for (let id = from; id < Math.min(end, from + rowsPerTransaction); id++) {
        await tx.in(orders).put([id], { customer: id % customers, reference: word() + word(), note: note() })
      }
    })
  }
}

const fill = async (): Promise<Reefkv.Database> => {
  const inBase = rows - Math.floor(rows / rowsPerLoggedRow)
  const plain = await open(target)
  await write(plain, 0, inBase)
  await plain.close()
  const db = await open(target, { backup: { to } })
  await until("the base", waitMsMax, async () => ((await db.backupStatus())?.state === "following" ? true : undefined))
  await write(db, inBase, rows)
  return db
}

const restore = async (): Promise<Reefkv.Database> => {
  if (step === "directory") return await open(target, { backup: { to, restoreIfEmpty: true }, onEvent: () => {} })
  const db = await (step === "cluster" ? connect(target) : open(target))
  await db.restore(to)
  return db
}

const startMs = performance.now()
const before = process.cpuUsage()
const db = await (step === "fill" ? fill() : restore())
const { system, user } = process.cpuUsage(before)
const cost: Cost = {
  seconds: (performance.now() - startMs) / 1_000,
  cpuSeconds: (user + system) / 1e6,
  peakMegabytes: memoryOf(process.pid).peakBytes / 1e6
}
const found = await db
  .in(orders)
  .by("customer", (rows - 1) % customers)
  .toArray()
if (found.length !== Math.ceil(rows / customers)) throw new Error("rows are missing")
await db.close()
console.log(JSON.stringify(cost))
