/** Several processes on the directory of one node. */
import { expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { join } from "node:path"
import { freeAddresses, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"

const program = `
  const { open } = await import(${JSON.stringify(join(import.meta.dir, "../../../packages/reefkv/src/index.ts"))})
  const [directory, host, role] = process.argv.slice(2)
  const db = await open(directory, { cluster: { host, peers: host }, timeoutMs: 60_000, onEvent() {} })
  if (role === "server") {
    const alive = setInterval(() => {}, 1_000)
    process.once("SIGUSR2", () => db.add(["visits"], 1n).then((sum) => console.log("added", String(sum))))
    process.once("SIGTERM", () => db.close().then(() => clearInterval(alive)))
    process.once("SIGINT", () => clearInterval(alive))
  }
  console.log("opened", String(await db.add(["visits"], 1n)))`

test("the node moves to another process when its owner is killed, closes or ends", async () => {
  await using workplace = makeWorkplace()
  await using closing = new AsyncDisposableStack()
  const [directory, main] = [join(workplace.directory, "app.db"), join(workplace.directory, "app.ts")]
  writeFileSync(main, program)
  const [host, otherHost] = freeAddresses(2)
  const start = (role: string) => {
    const child = spawnProcess({ name: role, main, args: [directory, host, role] })
    closing.defer(() => child.kill())
    return child
  }
  const openHere = (at = host) => open(directory, { cluster: { host: at, peers: at }, timeoutMs: 60_000, onEvent() {} })

  const owner = start("server")
  await owner.waitForLine(/^opened 1$/)
  // The script never calls `close`.
  const [guest, script] = [start("server"), start("script")]
  await guest.waitForLine(/^opened [23]$/)
  expect(await script.awaitEnd()).toMatchObject({ code: 0, stderr: "" })
  expect(await openHere(otherHost).catch((error) => error)).toMatchObject({
    code: "in-use",
    message: expect.stringContaining(`another process runs the node ${host}`)
  })

  await owner.kill()
  guest.signal("SIGUSR2")
  await guest.waitForLine(/^added 4$/)

  // A node that was taken over does not keep its process alive.
  const db = closing.use(await openHere())
  expect(await guest.stop("SIGINT")).toMatchObject({ code: 0, stderr: "" })
  expect(await db.add(["visits"], 1n)).toBe(5n)

  const last = start("server")
  await last.waitForLine(/^opened 6$/)
  await db.close()
  last.signal("SIGUSR2")
  await last.waitForLine(/^added 7$/)
  expect(await last.stop()).toMatchObject({ code: 0, stderr: "" })
}, 300_000)
