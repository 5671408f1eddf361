import { expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { makeWorkplace, startCluster } from "../src/testing/TestCluster.ts"

const program = join(import.meta.dir, "support/lateClient.ts")

test("a client that is blocked until its store has exited learns the outcome of each write", async () => {
  await using workplace = makeWorkplace()
  await using cluster = await startCluster({ stores: 1, engine: "sqlite" })
  await using running = new AsyncDisposableStack()
  const wakeFile = join(workplace.directory, "wake")
  const clients = ["0", "4"].map((turnsBefore) => {
    const args = [cluster.scheduler.address, turnsBefore, wakeFile, turnsBefore]
    return running.use(Bun.spawn([process.execPath, program, ...args], { stderr: "inherit" })).stdout.getReader()
  })
  const nextLines = () =>
    Promise.all(clients.map(async (output) => new TextDecoder().decode((await output.read()).value).trim()))
  expect(await nextLines()).toEqual(clients.map(() => "blocked"))
  await cluster.stores[0].stop()
  writeFileSync(wakeFile, "")
  await cluster.stores[0].restart()
  expect(await nextLines()).toEqual(clients.map(() => '["written"]'))
}, 180_000)
