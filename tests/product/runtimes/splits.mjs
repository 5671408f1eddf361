/** Run by `package.system.test.ts` with the address of a scheduler. With `write` it first stores more than a small region holds. */
import { connect } from "reefkv"

const [mode, address] = process.argv.slice(2)
const db = await connect(address)
const keys = Array.from({ length: 300 }, (_, i) => `key/${i}`)
if (mode === "write") await Promise.all(keys.map((key) => db.raw.put(key, key.repeat(200))))
const values = await Promise.all(keys.map((key) => db.raw.getString(key)))
console.log(keys.filter((key, i) => values[i] === key.repeat(200)).length)
await db.close()
