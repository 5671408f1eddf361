// What each entry does on a Bun that is too old for SQLite.
import { collection, open, unchecked } from "reefkv"
import { openSql } from "reefkv/sql"

const entries = {
  memory: async () => (await open()).raw.put("key", "value"),
  directory: () => open("unused"),
  cluster: () => open("unused", { cluster: { host: "127.0.0.1", peers: "127.0.0.1" } }),
  sql: async () => openSql(await open(), [collection("rows", { key: [Number], value: unchecked() })])`select 1`
}
for (const [name, use] of Object.entries(entries)) {
  const outcome = await use().then(
    () => "works",
    ({ message }) => /needs Bun \S+ or later/.exec(message)?.[0] ?? message
  )
  console.log(`${name} ${outcome}`)
}
