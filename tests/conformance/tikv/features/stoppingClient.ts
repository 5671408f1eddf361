/** `stoppingClient.ts ADDRESS OPTIONS NAME` locks two counters, and stops itself before the commit until it gets SIGCONT. */
import { connect } from "reefkv"

const [address = "", options = "", name = ""] = process.argv.slice(2)
await using db = await connect(address, JSON.parse(options))
let hasStopped = false
await db.transaction(async (tx) => {
  await tx.add([name, 1], 10n)
  await tx.add([name, 2], 10n)
  if (hasStopped) return
  hasStopped = true
  console.log("locked")
  process.kill(process.pid, "SIGSTOP")
})
console.log("committed")
