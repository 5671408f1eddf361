// A continuous backup. The first run ends without `close`. The second run has a fresh disk, and is a node if it gets a host.
import { open } from "reefkv"

const [directory, to, host] = process.argv.slice(2)
const backup = { to, restoreIfEmpty: true, key: "ab".repeat(32) }
// The next run would lack a write, and could not tell why.
const onEvent = ({ message, type }) => type === "backup-incomplete" && console.log(message)
const db = await open(directory, { backup, onEvent, ...(host && { cluster: { host, peers: host } }) })
console.log(`${await db.add(["visits"], 1n)} ${(await db.backupStatus()).to === to}`)
if (host) await db.close()
