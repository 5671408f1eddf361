/** Which of the clusters that name one archive serves: the table of decision 42, with real processes. */
import { expect, test } from "bun:test"
import { cpSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { connect, open } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { checkoutOf, previousRelease } from "../releases/checkout.ts"
import { following, rowsIn } from "./archiveChecks.ts"
import { makePrograms } from "./programs.ts"
import { look, order } from "./shop.ts"

const timeoutMs = 240_000
const restoring = "--backup.restore-if-empty"

/** A cluster of one node that keeps its ports, so that its clients keep their regions across a restart. */
const makeNode = (programs, name: string) => {
  const [pd, store] = freeAddresses(2)
  const start = async (...flags) => {
    const archive = flags.includes("--backup.to") ? [] : ["--backup.to", programs.at("archive")]
    const place = ["--data", name, "--host", pd, "--node.store-port", store.split(":")[1]]
    const node = programs.reefkv(["node", ...place, "--schedule.max-replicas", "1", ...archive, ...flags])
    await node.waitForLine(/^node of cluster/)
    return node
  }
  return { pd, start, connect: () => connect(pd, { timeoutMs: 30_000, onEvent() {} }) }
}
const failureOf = (call: Promise<unknown>) =>
  call.then(
    () => undefined,
    (error) => error
  )
const served = (db) => awaitCondition("the cluster serves", () => order(db))
const isWell = (pd: string) =>
  awaitCondition(
    "all is well",
    async () => (await (await fetch(`http://${pd}/status`)).json()).is_well || undefined,
    90_000
  )
const setOutage = (to: string, isOn: boolean) => {
  if (isOn) {
    renameSync(to, `${to}.away`)
    writeFileSync(to, "not a folder")
  } else {
    rmSync(to)
    renameSync(`${to}.away`, to)
  }
}
const putBack = (programs, copy: string, name: string) => {
  rmSync(programs.at(name), { recursive: true })
  cpSync(programs.at(copy), programs.at(name), { recursive: true })
}

test(
  "a second cluster waits for the close or the declared death of the first, and an older copy does not serve",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    const [first, second, third] = ["first", "second", "third"].map((name) => makeNode(programs, name))
    let node = await first.start(restoring)
    await using db = await first.connect()
    await order(db)
    await db.raw.put("raw", "old")
    await following(db)
    await node.kill()
    cpSync(programs.at("first"), programs.at("copy"), { recursive: true })
    node = await first.start(restoring)
    await order(db)
    await db.flushBackup()

    const successor = await second.start(restoring)
    await using next = await second.connect()
    expect(await failureOf(order(next))).toMatchObject({ reason: "refused", code: "archive-in-use" })
    expect((await fetch(`http://${second.pd}/ready`)).status).toBe(503)
    await order(db)
    await db.raw.put("raw", "new")
    expect(await node.stop()).toMatchObject({ code: 0 })
    expect(await served(next)).toBe(4)
    await next.flushBackup()
    await successor.kill()

    // The client has outlived the cluster, so it sends the raw calls straight to the store.
    putBack(programs, "copy", "first")
    node = await first.start(restoring)
    for (const call of [() => db.raw.put("raw", "lost"), () => db.raw.get("raw"), () => order(db)])
      expect(await failureOf(call())).toMatchObject({ reason: "refused", code: "behind-archive" })
    expect(await programs.ctl("--pd", first.pd, "status")).toMatchObject({
      code: 1,
      text: expect.stringContaining("older copy")
    })
    expect(await programs.ctl("--pd", first.pd, "export", "--raw")).toEqual({
      code: 0,
      text: '{"key":"raw","value":"old"}'
    })
    await db.backup(programs.at("manual"))
    expect(await rowsIn(programs.at("manual"))).toBe(1)
    expect(await node.stop()).toMatchObject({ code: 0, stderr: expect.stringContaining("has not served") })

    // The recipe of the guides. On Kubernetes the command comes from the log of an unready pod, and runs in that pod.
    const pod = await third.start(restoring, "--probe-addr", freeAddresses(1)[0])
    const [, command] = await pod.waitForLine(/not ready: .*`reefkv (ctl backup declare-dead [^`]*)`/)
    await using last = await third.connect()
    const variables = { REEFKV_BACKUP_TO: to, REEFKV_BACKUP_RESTORE_IF_EMPTY: "true" }
    expect(await programs.reefkv(command.split(" "), variables).awaitEnd()).toMatchObject({ code: 0 })
    expect(await served(last)).toBe(5)
    await last.flushBackup()
    expect(await rowsIn(to)).toBe(5)
  },
  timeoutMs
)

huntTest(
  "an empty cluster serves after a manual restore to an earlier time, and then starts during an outage of its archive",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    const at = await (async () => {
      await using old = await open(programs.at("old"), { backup: { to } })
      await order(old)
      await old.flushBackup()
      await Bun.sleep(20)
      const before = new Date()
      await Bun.sleep(20)
      await order(old)
      return before.toISOString()
    })()
    const cluster = makeNode(programs, "new")
    setOutage(to, true)
    let node = await cluster.start()
    await node.waitForLine(/the cluster does not serve/)
    setOutage(to, false)
    await using db = await cluster.connect()
    await awaitCondition("the refusal", async () => (await failureOf(order(db))).code === "behind-archive" || undefined)
    expect(await programs.ctl("--pd", cluster.pd, "restore", to, "--at", at)).toMatchObject({ code: 0 })
    expect(await served(db)).toBe(2)
    await db.flushBackup()
    await node.stop()

    setOutage(to, true)
    node = await cluster.start()
    expect(await order(db)).toBe(3)
    setOutage(to, false)
    await awaitCondition("a flush", () => db.flushBackup().then(() => true))
    expect(await rowsIn(to)).toBe(3)
  },
  timeoutMs
)

huntTest(
  "a cluster with API version v1 serves although its mixture of keys cannot be backed up",
  async () => {
    await using programs = makePrograms()
    const cluster = makeNode(programs, "node")
    const node = await cluster.start("--storage.api-version", "v1")
    await using db = await cluster.connect()
    await using other = await cluster.connect()
    await order(db)
    await other.raw.put("raw", "1")
    await node.kill()
    await cluster.start()
    expect(await order(db)).toBe(2)
  },
  timeoutMs
)

huntTest(
  "a cluster that got an unreadable archive while it served also serves after a restart",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    await (await open(programs.at("old"), { backup: { to, key: "ab".repeat(32) } })).close()
    const [pd, storeAddress] = freeAddresses(2)
    const start = async (kind: string, address: string, ...flags) => {
      const server = programs.reefkv([kind, "--server.addr", address, "--storage.data-dir", kind, ...flags])
      await server.waitForLine(/listening on/)
      return server
    }
    const startStore = () => start("store", storeAddress, "--pd.endpoints", pd, "--server.status-addr", "")
    let [scheduler, store] = await Promise.all([start("scheduler", pd), startStore()])
    await using db = await connect(pd, { timeoutMs: 30_000, onEvent() {} })
    await order(db)
    await scheduler.kill()
    scheduler = await start("scheduler", pd, "--backup.to", to)
    await awaitCondition("the backup fails", async () => (await db.backupStatus())?.state === "failing" || undefined)
    await order(db)
    await Promise.all([scheduler.kill(), store.kill()])
    await Promise.all([start("scheduler", pd, "--backup.to", to), startStore()])
    expect(await order(db)).toBe(3)
  },
  timeoutMs
)

huntTest(
  "a stop passes unused keyspaces without splitting regions, and still finds one with data",
  async () => {
    await using programs = makePrograms()
    const cluster = makeNode(programs, "node")
    let node = await cluster.start("--storage.api-version", "v2")
    await using db = await cluster.connect()
    await order(db)
    await db.flushBackup()
    for (let i = 0; i < 10; i++)
      await fetch(`http://${cluster.pd}/pd/api/v2/keyspaces`, { method: "POST", body: `{"name":"tenant${i}"}` })
    expect(await node.stop()).toMatchObject({ code: 0 })
    node = await cluster.start()
    expect((await (await fetch(`http://${cluster.pd}/pd/api/v1/regions`)).json()).count).toBeLessThan(10)
    await using tenant = await connect(cluster.pd, { keyspace: "tenant7", timeoutMs: 30_000, onEvent() {} })
    await order(tenant)
    expect(await node.stop()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("keyspace tenant7, which has")
    })
  },
  timeoutMs
)

huntTest(
  "a cluster that has lost its scheduler serves, also after a further restart",
  async () => {
    await using programs = makePrograms()
    const cluster = makeNode(programs, "node")
    let node = await cluster.start()
    await using db = await cluster.connect()
    await order(db)
    await db.flushBackup()
    const { cluster_id } = await (await fetch(`http://${cluster.pd}/status`)).json()
    await node.kill()
    rmSync(programs.at("node", "scheduler"), { recursive: true })
    node = await cluster.start("--recovery.cluster-id", cluster_id)
    expect(await order(db)).toBe(2)
    await node.kill()
    await cluster.start()
    expect(await order(db)).toBe(3)
  },
  timeoutMs
)

huntTest(
  "three nodes serve after a replaced node, after the return of a stopped node, and after a recovery without a quorum",
  async () => {
    await using programs = makePrograms()
    const [peers, to] = [freeAddresses(3), programs.at("archive")]
    const start = async (i: number) => {
      const place = ["--data", `node${i}`, "--host", peers[i], "--peers", peers.join()]
      const node = programs.reefkv(["node", ...place, "--backup.to", to, restoring])
      await node.waitForLine(/^node of cluster/)
      return node
    }
    const ctl = (...args) => programs.ctl("--pd", peers[0], ...args)
    const succeeds = (...args) =>
      awaitCondition(
        args.join(" "),
        async () => {
          const { code, text } = await ctl(...args)
          if (code === 0) return true
          // Each run of the command costs a second of CPU time.
          await Bun.sleep(3_000)
          throw new Error(text)
        },
        90_000
      )
    const nodes = await Promise.all([0, 1, 2].map(start))
    await isWell(peers[0])
    await using db = await connect(peers, { timeoutMs: 30_000, onEvent() {} })
    await order(db)
    await nodes[2].kill()
    rmSync(programs.at("node2"), { recursive: true })
    nodes[2] = await start(2)
    await order(db)
    await isWell(peers[0])

    const copyOpens = async () => {
      await using copy = await open({ backup: { to, restoreIfEmpty: true }, onEvent() {} })
      return (await look(copy)).rows
    }
    await nodes[2].stop()
    expect(await failureOf(copyOpens())).toMatchObject({ code: "archive-in-use" })
    expect(await nodes[1].stop()).toMatchObject({ code: 0, stderr: expect.not.stringContaining("no record of this") })
    expect(await copyOpens()).toBe(2)
    nodes[1] = await start(1)
    await order(db)
    expect(await failureOf(copyOpens())).toMatchObject({ code: "archive-in-use" })

    const { stores } = await (await fetch(`http://${peers[0]}/pd/api/v1/stores`)).json()
    const dead = stores.filter(({ store }) => store.node_address !== peers[0]).map(({ store }) => `${store.id}`)
    await Promise.all([nodes[0].kill(), nodes[1].kill()])
    programs.reefkv([
      "node",
      "--data",
      "node0",
      "--host",
      peers[0],
      "--peers",
      peers.join(),
      "--backup.to",
      to,
      restoring
    ])
    await succeeds("member", "keep-alone", "--force")
    await succeeds("unsafe", "remove-failed-stores", ...dead, "--accept-loss")
    expect(await served(db)).toBeGreaterThan(2)
  },
  timeoutMs
)

huntTest(
  "a rolling upgrade fails no write, although the archive is away, and the upgraded cluster records its close",
  async () => {
    await using programs = makePrograms()
    const [peers, to] = [freeAddresses(3), programs.at("archive")]
    const previous = join(await checkoutOf(previousRelease.commit), "packages/reefkv/src/cli/reefkv.ts")
    const start = async (i: number, run) => {
      const place = ["--data", `node${i}`, "--host", peers[i], "--peers", peers.join()]
      const node = run(["node", ...place, "--backup.to", to, restoring])
      await node.waitForLine(/^node of cluster/)
      return node
    }
    const nodes = await Promise.all([0, 1, 2].map((i) => start(i, (args) => programs.start(previous, args))))
    await isWell(peers[0])
    await using db = await connect(peers, { timeoutMs: 30_000, onEvent() {} })
    await following(db)
    setOutage(to, true)
    let rows = 0
    for (const i of [0, 1, 2]) {
      expect(await nodes[i].stop()).toMatchObject({ code: 0 })
      nodes[i] = await start(i, programs.reefkv)
      await awaitCondition("the new node leads", async () => {
        await fetch(`http://${peers[i]}/pd/api/v1/leader/transfer/${peers[i]}`, { method: "POST" })
        return (await (await fetch(`http://${peers[i]}/pd/api/v1/leader`)).json()).name === peers[i] || undefined
      })
      await using late = await connect(peers, { timeoutMs: 30_000, onEvent() {} })
      await order(late)
      rows = await order(db)
    }
    expect(programs.output()).not.toMatch(/checks its archive|does not serve/)
    setOutage(to, false)
    await awaitCondition("a flush", () => db.flushBackup().then(() => true))
    for (const { code, stderr } of await Promise.all(nodes.map((node) => node.stop()))) expect(code, stderr).toBe(0)
    await using copy = await open({ backup: { to, restoreIfEmpty: true }, onEvent() {} })
    expect([rows, (await look(copy)).rows]).toEqual([6, 6])
  },
  timeoutMs
)
