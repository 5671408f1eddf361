// What each entry does on a Node that is too old.
import { connect, open } from "reefkv"
import { simulate } from "reefkv/testing"

const entries = {
  memory: () => open(),
  cluster: () => open("unused", { cluster: { host: "127.0.0.1", peers: "127.0.0.1" } }),
  connect: () => connect("127.0.0.1:1"),
  simulate: () => simulate({ processes: { one: async () => {} } })
}
for (const [name, use] of Object.entries(entries)) {
  const outcome = await use().then(
    () => "works",
    ({ message }) => /needs Node \d+/.exec(message)?.[0] ?? message
  )
  console.log(`${name} ${outcome}`)
}
