// What each entry does on a Node that is too old.
import { collection, connect, open, queue, unchecked } from "reefkv"
import { openSql } from "reefkv/sql"
import { simulate } from "reefkv/testing"

const entries = {
  memory: async () => {
    const db = await open()
    const jobs = db.in(queue("jobs", { value: unchecked() }))
    await jobs.send(1)
    await new Promise((resolve) => jobs.consume(resolve))
    await db.close()
  },
  cluster: () => open("unused", { cluster: { host: "127.0.0.1", peers: "127.0.0.1" } }),
  connect: () => connect("127.0.0.1:1"),
  sql: async () => openSql(await open(), [collection("rows", { key: [Number], value: unchecked() })])`select 1`,
  simulate: () => simulate({ processes: { one: async () => {} } })
}
for (const [name, use] of Object.entries(entries)) {
  const outcome = await use().then(
    () => "works",
    ({ message }) => /needs Node \d+/.exec(message)?.[0] ?? message
  )
  console.log(`${name} ${outcome}`)
}
