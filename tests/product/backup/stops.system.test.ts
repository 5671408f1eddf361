/** A clean stop or close under load leaves every acknowledged write in the archive, or fails. */
import { expect, test } from "bun:test"
import { randomBytes } from "node:crypto"
import { renameSync, writeFileSync } from "node:fs"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { connect, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { makePrograms } from "./programs.ts"

const timeoutMs = 180_000
const succeeds = (call: Promise<unknown>) =>
  call.then(
    () => true,
    () => false
  )
const awaitFlush = (db) => awaitCondition("a flush", async () => (await succeeds(db.flushBackup())) || undefined)

/** Writes raw keys and transactions until `end` is called, which returns the acknowledged keys. */
const startLoad = (db) => {
  const keys = { raw: [], txn: [] }
  const load = { failed: 0, keys, isOver: false }
  const writes = { raw: (key) => db.raw.put(key, "1"), txn: (key) => db.raw.transaction((tx) => tx.put(key, "1")) }
  const loops = ["raw", "txn", "txn"].map(async (kind, loop) => {
    for (let i = 0; !load.isOver; i++) {
      if (await succeeds(writes[kind](`${loop}-${i}`))) keys[kind].push(`${loop}-${i}`)
      else load.failed++
      await Bun.sleep(0)
    }
  })
  const more = () => {
    const count = keys.txn.length
    return awaitCondition("more writes", () => keys.txn.length > count + 20 || undefined)
  }
  const end = async () => {
    load.isOver = true
    await Promise.all(loops)
    return keys
  }
  return { load, more, end }
}

const missingIn = async (archive: string, keys) => {
  await using copy = await open()
  await copy.restore(archive)
  const missing = []
  for (const key of keys.raw) if ((await copy.raw.get(key)) === undefined) missing.push(key)
  for (const key of keys.txn) if ((await copy.raw.snapshot().get(key)) === undefined) missing.push(key)
  return missing
}

const startNode = async (programs, peers: ReadonlyArray<string>, i: number, flags: ReadonlyArray<string>) => {
  const node = programs.reefkv(["node", "--data", `node${i}`, "--host", peers[i], "--peers", peers.join(), ...flags])
  await node.waitForLine(/^node of cluster/)
  return node
}

const startThreeNodes = async (programs) => {
  const [peers, to] = [freeAddresses(3), programs.at("archive")]
  const nodes = await Promise.all(peers.map((_, i) => startNode(programs, peers, i, ["--backup.to", to])))
  await awaitCondition(
    "three replicas",
    async () => (await programs.ctl("--pd", peers.join(), "status")).code === 0 || undefined
  )
  return { nodes, peers, to }
}

huntTest(
  "three nodes stop at once under load, with many raw keys: all exit with 0, and the archive has every write",
  async () => {
    await using programs = makePrograms()
    const { nodes, peers, to } = await startThreeNodes(programs)
    await using db = await connect(peers, { timeoutMs: 10_000, onEvent() {} })
    await awaitFlush(db)
    // These are more keys than a store lists unless it knows of the backup. The stop moves their region's leader.
    for (let batch = 0; batch < 20; batch++) {
      await db.raw.putMany(Array.from({ length: 50 }, (_, i) => [`${batch}/${i}`.padEnd(2_000), randomBytes(8_000)]))
    }
    await awaitFlush(db)
    const { end, more } = startLoad(db)
    await more()
    const ends = await Promise.all(nodes.map((node) => node.stop()))
    const keys = await end()
    expect(
      ends.map(({ code }) => code),
      ends.map(({ stderr }) => stderr).join("\n\n")
    ).toEqual([0, 0, 0])
    expect(await missingIn(to, { ...keys, raw: [...keys.raw, "19/49".padEnd(2_000)] })).toEqual([])
  },
  timeoutMs
)

huntTest(
  "three nodes stop one after the other under load: all exit with 0, and the archive has every write",
  async () => {
    await using programs = makePrograms()
    const { nodes, peers, to } = await startThreeNodes(programs)
    await using db = await connect(peers, { timeoutMs: 10_000, onEvent() {} })
    await awaitFlush(db)
    const { end, load, more } = startLoad(db)
    await more()
    expect(await nodes[0].stop()).toMatchObject({ code: 0, stderr: expect.stringContaining("other nodes continue") })
    await more()
    expect(load.failed).toBe(0)
    const complete = { code: 0, stderr: expect.stringContaining("has all acknowledged writes") }
    expect(await nodes[1].stop()).toMatchObject(complete)
    const keys = await end()
    expect(await nodes[2].stop()).toMatchObject(complete)
    expect(await missingIn(to, keys)).toEqual([])
  },
  timeoutMs
)

test(
  "a last node exits with 1 if its archive is unreachable, and with 0 if it has no backup",
  async () => {
    await using programs = makePrograms()
    const [peers, to] = [freeAddresses(1), programs.at("archive")]
    const node = await startNode(programs, peers, 0, ["--backup.to", to])
    await using db = await connect(peers, { onEvent() {} })
    await awaitFlush(db)
    renameSync(to, `${to}.away`)
    writeFileSync(to, "not a folder")
    await db.raw.put("key", "1")
    expect(await node.stop()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("may lack acknowledged writes")
    })
    expect(await (await startNode(programs, peers, 0, [])).stop()).toMatchObject({ code: 0 })
  },
  timeoutMs
)

huntTest(
  "a flush includes the first raw keys of a cluster with API version v1, which was empty when its writer started",
  async () => {
    await using programs = makePrograms()
    const [peers, to] = [freeAddresses(1), programs.at("archive")]
    await startNode(programs, peers, 0, ["--storage.api-version", "v1", "--backup.to", to])
    await using db = await connect(peers, { onEvent() {} })
    await awaitFlush(db)
    await db.raw.put("key", "1")
    await db.flushBackup()
    expect(await missingIn(to, { raw: ["key"], txn: [] })).toEqual([])
  },
  timeoutMs
)

test(
  "`ctl backup --follow` includes the first raw keys of an empty cluster with API version v1",
  async () => {
    await using programs = makePrograms()
    const [peers, to] = [freeAddresses(1), programs.at("archive")]
    await startNode(programs, peers, 0, ["--storage.api-version", "v1"])
    const follower = programs.reefkv(["ctl", "--pd", peers[0], "backup", to, "--follow"])
    await follower.waitForLine(/following/)
    await using db = await connect(peers, { onEvent() {} })
    await db.raw.put("key", "1")
    expect(await follower.stop()).toMatchObject({ code: 0, stderr: expect.stringContaining("has all changes") })
    expect(await missingIn(to, { raw: ["key"], txn: [] })).toEqual([])
  },
  timeoutMs
)

test(
  "close under load leaves every acknowledged write in the archive",
  async () => {
    await using programs = makePrograms()
    const db = await open(programs.at("db"), { backup: { to: programs.at("archive") }, onEvent() {} })
    const { end, more } = startLoad(db)
    await more()
    await db.close()
    expect(await missingIn(programs.at("archive"), await end())).toEqual([])
  },
  timeoutMs
)

test(
  "a keyspace without a backup fails its flush and the status, until a follower backs it up",
  async () => {
    await using programs = makePrograms()
    const [peers, to] = [freeAddresses(1), programs.at("of-shop")]
    const flags = ["--storage.api-version", "v2", "--schedule.max-replicas", "1", "--backup.to", programs.at("archive")]
    const node = await startNode(programs, peers, 0, flags)
    await using usual = await connect(peers, { apiVersion: "V2", onEvent() {} })
    await awaitFlush(usual)
    const status = () => programs.ctl("--pd", peers[0], "status")
    expect(await status()).toMatchObject({ code: 0 })
    await fetch(`http://${peers[0]}/pd/api/v2/keyspaces`, { method: "POST", body: JSON.stringify({ name: "shop" }) })
    await using shop = await connect(peers, { apiVersion: "V2", keyspace: "shop", onEvent() {} })
    const omitted = "no continuous backup contains the keyspace shop"
    await expect(shop.flushBackup()).rejects.toThrow(omitted)
    expect(await shop.backupStatus()).toMatchObject({ state: "stopped", problem: expect.stringContaining(omitted) })
    expect(await status()).toMatchObject({ code: 1, text: expect.stringContaining(omitted) })

    programs.reefkv(["ctl", "--pd", peers[0], "--keyspace", "shop", "backup", to, "--follow"])
    await awaitFlush(shop)
    await shop.raw.put("raw", "1")
    await shop.raw.transaction((tx) => tx.put("txn", "1"))
    await shop.flushBackup()
    expect(await missingIn(to, { raw: ["raw"], txn: ["txn"] })).toEqual([])
    expect([(await shop.backupStatus()).to, (await status()).code]).toEqual([to, 0])

    await shop.in(queue("mails", { value: unchecked() })).send("waits")
    const ofShop = await programs.ctl("--pd", peers[0], "--keyspace", "shop", "--json", "status")
    expect(ofShop).toMatchObject({ code: 0, text: expect.stringContaining('"mails"') })

    // Of an empty keyspace, a followed one, and one with data and no follower, only the last fails the stop.
    for (const name of ["empty", "unfollowed"])
      await fetch(`http://${peers[0]}/pd/api/v2/keyspaces`, { method: "POST", body: JSON.stringify({ name }) })
    await using unfollowed = await connect(peers, { keyspace: "unfollowed", onEvent() {} })
    await unfollowed.raw.put("raw", "1")
    await usual.raw.put("last", "1")
    expect(await node.stop()).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("contains the keyspace unfollowed, which has data")
    })
    expect(await missingIn(programs.at("archive"), { raw: ["last"], txn: [] })).toEqual([])
  },
  timeoutMs
)
