/** A process that shares a directory. Arguments: the directory, and the archive if it has the option. It prints its events. */
import { open } from "../../../packages/reefkv/src/index.ts"
import { order } from "./shop.ts"

const [directory, to] = process.argv.slice(2)
const onEvent = ({ message = "", type }) => console.log(`${type} ${message}`)
const db = await open(directory, { onEvent, backup: to === undefined ? undefined : { to } })
process.on("SIGTERM", async () => {
  await order(db)
  await db.close()
  process.exit()
})
console.log(`order ${await order(db)}`)
setInterval(() => {}, 60_000)
