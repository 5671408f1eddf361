// Prints the ways of awaiting a write through `db` that a transaction refuses. They depend on the runtime's async stack
// traces, and on a function name that the build must keep.
import { collection, open, unchecked } from "reefkv"

const db = await open({ onEvent: () => {} })
const put = () => db.in(collection("rows", { key: [Number], value: unchecked() })).put(1, 1)
const ways = {
  awaited: async () => void (await put()),
  all: () => Promise.all([put()]),
  lock: () => db.lock("report", { ttl: "5s" }, put),
  returned: async () => put(),
  chained: () => put().then(() => {}),
  unawaited: () => void put(),
  outside: () => db.outside(put)
}
const refused = []
for (const [name, way] of Object.entries(ways)) {
  await db.transaction(way).catch((error) => {
    if (!error.message.includes("its function awaits rows.put")) throw error
    refused.push(name)
  })
}
await db.close()
console.log(refused.join(" "))
