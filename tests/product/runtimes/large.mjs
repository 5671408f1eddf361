/** Writes so much that the store starts its worker thread, and closes it. */
import { open } from "reefkv"

const db = await open(process.argv[2])
for (let i = 0; i < 200; i++) await db.raw.put(`${i}`, new Uint8Array(100_000).fill(i))
await db.close()
console.log("closed")
