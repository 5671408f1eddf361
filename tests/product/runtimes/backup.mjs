// A continuous backup. The first run ends without `close`. The second run has a fresh disk, and is a node if it gets a host.
import { open } from "reefkv"

const [directory, to, host] = process.argv.slice(2)
const backup = { to, restoreIfEmpty: true, key: "ab".repeat(32) }
const onEvent = () => {}
const db = await open(directory, { backup, onEvent, ...(host && { cluster: { host, peers: host } }) })
console.log(`${await db.add(["visits"], 1n)} ${(await db.backupStatus()).to === to}`)
if (host) await db.close()
