/** `bun dyingClient.ts ADDRESS die|read NAME…`: our client's part in deaths.ts. */
import { writeSync } from "node:fs"
import { connect } from "@reefkv/client"

const [address = "", action, ...names] = process.argv.slice(2)
const pairs = names.flatMap((name) => [[`z/${name}`, name] as const, [`a/${name}`, name] as const])
await using kv = await connect(address)
if (action === "die") {
  await kv.transaction((txn) => {
    for (const [key, value] of pairs) txn.put(key, value)
  })
  writeSync(1, "committed\n")
  process.kill(process.pid, "SIGKILL")
}
for (const [key] of pairs) console.log(`${key}=${await kv.snapshot().getString(key)}`)
