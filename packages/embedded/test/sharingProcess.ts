/** A process with a directory open, for tests. Its parent sends it functions as text, and gets their results. */
import { createInterface } from "node:readline"
import { open } from "../src/clients/open.ts"

// The modules that are loaded on demand, while this process may still read them.
await Promise.all(["../src/index.ts", "@reefkv/engine-sqlite"].map((name) => import(name)))
await Promise.all(
  ["owner/GuestServer", "guest/connectToOwner", "open/followOwner"].map((name) => import(`../src/sharing/${name}.ts`))
)

const self = { open }
createInterface({ input: process.stdin })
  .on("close", () => process.exit(0))
  .on("line", async (line) => {
    const [id, code, argument] = JSON.parse(line)
    const answer = await Promise.try(new Function(`return ${code}`)(), self, argument).then(
      (value) => ({ value }),
      ({ message, reason }) => ({ error: { message, reason } })
    )
    console.log(JSON.stringify({ id, ...answer }))
  })
