/** A node with several stores, each in a process of its own. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { awaitCondition, freeAddresses, makeWorkplace, spawnProcess } from "@reefkv/node/testing"
import { $ } from "bun"
import { connect } from "../../../packages/reefkv/src/index.ts"
import { runsAfterChangedRead } from "../runsAfterChangedRead.ts"

const main = join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts")

test("the stores of a node have its host, end with it and not at a signal, and are not left out", async () => {
  await using workplace = makeWorkplace()
  const [host] = await freeAddresses(1)
  const start = (stores) =>
    spawnProcess({
      name: "node",
      main,
      args: ["node", "--data", workplace.directory, "--host", host, "--stores", stores]
    })
  const listStores = async () =>
    (await (await fetch(`http://${host}/pd/api/v1/stores`, { proxy: false })).json()).stores
  const storesUp = async () => (await listStores()).map(({ store }) => [store.id, store.labels])
  let node = start("2")
  try {
    await node.waitForLine(/node of cluster/)
    const stores = await storesUp()
    const labels = [{ key: "host", value: "127.0.0.1" }]
    expect(stores.map(([, own]) => own)).toEqual([labels, labels])
    await using db = await connect(host, { isolation: "snapshot" })
    expect(await db.raw.transaction((tx) => tx.isolation)).toBe("snapshot")
    expect(await runsAfterChangedRead(db)).toBe(1)
    await db.add(["visits"], 1n)

    // The output ends only when the second store has ended too.
    await node.kill()
    const refused = await start("1").awaitEnd()
    expect(refused.stderr).toContain("has the folder store-2")
    expect(refused.code).toBe(2)

    node = start("2")
    await node.waitForLine(/node of cluster/)
    // systemd signals all processes of a service. The second store must serve until the node stops it.
    const second = Number(await $`pgrep -P ${node.pid}`.text())
    process.kill(second, "SIGTERM")
    expect(await awaitCondition("the stores are known", storesUp)).toEqual(stores)
    expect(await db.total(["visits"])).toBe(1n)
    for (const { store } of await listStores()) {
      const isReady = async () => (await fetch(`http://${store.status_address}/ready`, { proxy: false })).ok
      await awaitCondition(`store ${store.id} is ready`, async () => (await isReady()) || undefined)
    }
    process.kill(second, "SIGTERM")
    expect((await node.stop()).code).toBe(0)
  } finally {
    await node.kill()
  }
}, 120_000)
