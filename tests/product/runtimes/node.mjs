// An embedded database becomes a node, in a thread of this program.
import { open } from "reefkv"

const [directory, host] = process.argv.slice(2)
const alone = await open(directory)
await alone.add(["visits"], 1n)
await alone.close()

const db = await open(directory, { cluster: { host, peers: host } })
const page = await (await fetch(`http://${host}/dashboard/`)).text()
console.log(`${await db.add(["visits"], 1n)} ${page.includes("<html") ? "dashboard" : page}`)
await db.close()
