/** `owner.ts CHECKOUT DIRECTORY` owns the directory that a program shares, until its parent disconnects or dies. */
import { once } from "node:events"
import { join } from "node:path"

const disconnected = once(process, "disconnect")
const [checkout, directory] = process.argv.slice(2)
const { open } = await import(join(checkout, "packages/reefkv/src/index.ts"))
const db = await open(directory)
process.send("open")
await disconnected
await db.close()
