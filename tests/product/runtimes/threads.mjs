/** Starts each thread of the package in the directory that the argument names, and prints how many have answered. */
import { join } from "node:path"
import { collection, open, unchecked } from "reefkv"
import { openSql } from "reefkv/sql"

const [directory, host] = process.argv.slice(2)
const optionsBefore = process.env.NODE_OPTIONS
let answered = 0
process.on("worker", (worker) => worker.once("message", () => answered++))

const db = await open(join(directory, "embedded"))
// The storage thread starts only for a few megabytes.
for (let i = 0; answered === 0 && i < 200; i++) await db.raw.put(`key${i}`, new Uint8Array(1024 * 1024))
console.log(`storage ${answered > 0}`)
const [{ one }] = await openSql(db, [collection("rows", { key: [Number], value: unchecked() })])`select 1 as one`
console.log(`sql ${one}`)
await db.close()

const node = await open(join(directory, "node"), { cluster: { host, peers: [host] }, onEvent() {} })
await node.raw.put("key", "written")
console.log(`node ${await node.raw.getString("key")}`)
await node.close()
console.log(`options kept ${process.env.NODE_OPTIONS === optionsBefore}`)
