/** Which of the clusters that name one archive serves: the table of decision 42, with real processes. */
import { expect, test } from "bun:test"
import { cpSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { connect, open } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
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

    await third.start(restoring)
    await using last = await third.connect()
    const [, command] = /`reefkv ctl (.*)`/.exec((await failureOf(order(last))).message)
    expect(await programs.ctl(...command.split(" "))).toMatchObject({ code: 0 })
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
    const outage = (isOn: boolean) => {
      if (isOn) renameSync(to, `${to}.away`)
      if (isOn) writeFileSync(to, "not a folder")
      else rmSync(to)
      if (!isOn) renameSync(`${to}.away`, to)
    }
    const cluster = makeNode(programs, "new")
    outage(true)
    let node = await cluster.start()
    await node.waitForLine(/the cluster does not serve/)
    outage(false)
    await using db = await cluster.connect()
    await awaitCondition("the refusal", async () => (await failureOf(order(db))).code === "behind-archive" || undefined)
    expect(await programs.ctl("--pd", cluster.pd, "restore", to, "--at", at)).toMatchObject({ code: 0 })
    expect(await served(db)).toBe(2)
    await db.flushBackup()
    await node.stop()

    outage(true)
    node = await cluster.start()
    expect(await order(db)).toBe(3)
    outage(false)
    await awaitCondition("a flush", () => db.flushBackup().then(() => true))
    expect(await rowsIn(to)).toBe(3)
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
    const isWell = () =>
      awaitCondition(
        "all is well",
        async () => (await (await fetch(`http://${peers[0]}/status`)).json()).is_well || undefined,
        90_000
      )
    const nodes = await Promise.all([0, 1, 2].map(start))
    await isWell()
    await using db = await connect(peers, { timeoutMs: 30_000, onEvent() {} })
    await order(db)
    await nodes[2].kill()
    rmSync(programs.at("node2"), { recursive: true })
    nodes[2] = await start(2)
    await order(db)
    await isWell()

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
