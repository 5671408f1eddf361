/** While a large database is copied to the other nodes, only the instance that has brought it is ready. */
import { expect, test } from "bun:test"
import { randomBytes } from "node:crypto"
import { join } from "node:path"
import { awaitCondition, freeAddresses, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"

const rows = collection("rows", { key: [Number], value: unchecked() })
const rowCount = 360

test("the first instance serves before the copies exist, and the others wait until they are voters", async () => {
  await using workplace = makeWorkplace()
  const directoryAt = (at: number) => join(workplace.directory, `${at}`)
  {
    await using alone = await open(directoryAt(0))
    await alone.in(rows).load(Array.from({ length: rowCount }, (_, id) => [[id], randomBytes(50_000)]))
  }
  const addresses = freeAddresses(6)
  const [peers, probes] = [addresses.slice(0, 3), addresses.slice(3)]
  const isReady = async (at: number) => (await fetch(`http://${probes[at]}/ready`)).ok
  // No replica is added until the test allows it. At the end, the last instance cannot hand over its leaders.
  const settings = { "schedule.replica-schedule-limit": 0, "server.graceful-shutdown-timeout": "1s" }
  const waits: Array<Array<string>> = [[], [], []]
  await using closing = new AsyncDisposableStack()
  const opening = peers.map(async (host, at) => {
    const onEvent = (event) => event.type === "node-waits" && waits[at].push(event.message)
    const cluster = { host, peers, probeAddr: probes[at], settings }
    return closing.use(await open(directoryAt(at), { cluster, onEvent }))
  })

  const first = await opening[0]
  expect(waits[0].at(-1)).toStartWith("open continues, although the cluster is not complete")
  await first.in(rows).put([rowCount], "written with one copy")
  await awaitCondition("the first instance is ready", async () => (await isReady(0)) || undefined)
  expect([await isReady(1), await isReady(2)]).toEqual([false, false])
  expect(opening.map((one) => Bun.peek.status(one))).toEqual(["fulfilled", "pending", "pending"])

  const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")
  const args = ["ctl", "--pd", peers.join(), "config", "replica-schedule-limit", "64"]
  expect((await spawnProcess({ name: "ctl", main, args }).awaitEnd()).code).toBe(0)
  const [, second] = await Promise.all(opening)
  await first.close()
  expect(await second.in(rows).count()).toBe(rowCount + 1)
}, 180_000)
