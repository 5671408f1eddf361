/** A transaction cannot see these tasks, and commits without them. Their errors must then end the process. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { Effect, Exit, Scope } from "effect"
import { startClusterIn } from "../../../packages/ctl/test/support/cluster.ts"
import { sampleOf } from "../../../scripts/sample.ts"

const scope = Scope.makeUnsafe()
let address: string
beforeAll(async () => {
  address = (await startClusterIn(scope)).address
}, 120_000)
afterAll(() => Effect.runPromise(Scope.close(scope, Exit.void)))

const late = "invalid-argument: the transaction has ended"
test.each(
  sampleOf(
    [
      ["reads through db", "await put(1); void db.in(rows).get(0).then(() => put(2))", late],
      ["waits for a timer", "await put(1); void Bun.sleep(20).then(() => put(2))", late],
      ["fails before the function returns", "void tx.in(rows).insert(0, 0); await put(1)", "exists: "]
    ],
    (_, at) => at !== 1
  )
)("a task that %s raises an unhandled rejection", async (_, body, expected) => {
  const program = `
    import { collection, connect, unchecked } from ${JSON.stringify(Bun.resolveSync("../../../packages/reefkv/src/index.ts", import.meta.dir))}
    process.on("unhandledRejection", ({ message, reason }) => {
      console.log(reason + ": " + message)
      process.exit(7)
    })
    const rows = collection("rows", { key: [Number], value: unchecked() })
    const db = await connect(${JSON.stringify(address)})
    await db.in(rows).put(0, 0)
    await db.transaction(async (tx) => {
      const put = (n) => tx.in(rows).put(n, n)
      ${body}
    })`
  const child = Bun.spawn([process.execPath, "--eval", program], { stderr: "inherit" })
  expect(await new Response(child.stdout).text()).toStartWith(expected)
  expect(await child.exited).toBe(7)
})
