/** Fills the embedded database from which the cluster grows. */
import { open } from "reefkv"
import { items } from "./schema.mjs"

const batchRows = 1_000
const rows = Number(process.argv[3])
const itemOf = (id) => ({ id, sku: `sku-${id}`, name: `Hex bolt, zinc-plated, lot ${id}`, shelf: id % 500, picked: 0 })

const db = await open(process.argv[2])
for (let first = 0; first < rows; first += batchRows) {
  const ids = Array.from({ length: Math.min(batchRows, rows - first) }, (_, at) => first + at)
  await db.in(items).putMany(ids.map((id) => [id, itemOf(id)]))
}
await db.close()
