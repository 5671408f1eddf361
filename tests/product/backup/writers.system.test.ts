/** The writer moves with the owner of a directory and with the leader of the schedulers, and its absence is noticed. */
import { expect, test } from "bun:test"
import { cpSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { following, rowsIn, statusWith } from "./archiveChecks.ts"
import { makePrograms } from "./programs.ts"
import { order } from "./shop.ts"

const timeoutMs = 180_000
const sharer = join(import.meta.dir, "sharer.ts")

test(
  "the next owner of a directory continues the backup, and one without the option is noticed and yields",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    const start = async (...more) => {
      const one = programs.start(sharer, ["db", ...more])
      await one.waitForLine(/^order/)
      return one
    }
    const first = await start(to)
    await first.waitForLine(/^backup-current/)
    const guest = await start(to)
    expect((await guest.stop()).lines.join()).not.toMatch(/incomplete|stalled/)
    expect(await rowsIn(to)).toBe(3)

    const without = await start()
    await first.kill()
    await without.waitForLine(/^backup-stalled .* without the option backup/)
    expect(await programs.ctl("--data", "db", "status")).toEqual({
      code: 1,
      text: expect.stringContaining(`process ${without.pid} has opened`)
    })
    const last = await start(to)
    await last.waitForLine(/^backup-current/)
    await without.kill()
    await last.stop()
    expect(await rowsIn(to)).toBe(6)
    const { code, text } = await programs.ctl("--data", "db", "status")
    expect(text).toMatch(/^All is well\.\n\nbackup .* closed after all changes were sent; restores \S+ to \S+$/)
    expect(code).toBe(0)

    expect(await programs.ctl("--data", "db", "put", "k", "v")).toEqual({
      code: 0,
      text: expect.stringContaining(`warning: the backup to ${to} is stalled`)
    })
    expect(await programs.ctl("--data", "db", "status")).toEqual({
      code: 1,
      text: expect.stringContaining("`ctl` has changed the directory")
    })
  },
  timeoutMs
)

test(
  "a directory that founds a cluster continues its archive, through changes of the leader",
  async () => {
    await using programs = makePrograms()
    const key = "ab".repeat(32)
    const backup = { to: programs.at("archive"), key }
    {
      await using alone = await open(programs.at("a"), { backup })
      await order(alone)
    }
    const peers = freeAddresses(3)
    cpSync(programs.at("a"), programs.at("older"), { recursive: true })
    {
      await using alone = await open(programs.at("a"), { backup })
      await alone.raw.put("newer", "1")
    }
    const grown = open(programs.at("older"), { backup, cluster: { host: peers[0], peers: peers[0] }, onEvent() {} })
    await expect(grown).rejects.toMatchObject({ reason: "refused", code: "behind-archive" })
    await (await open(programs.at("older"), { onEvent() {} })).close()
    const node = (i, ...more) =>
      programs.reefkv(["node", "--data", `${i}`, "--host", peers[i], "--peers", peers.join(), ...more], {
        REEFKV_BACKUP_KEY: key
      })
    const [second, without] = [node(1, "--backup.to", backup.to), node(2)]
    const events = []
    await using db = await open(programs.at("a"), {
      backup,
      cluster: { host: peers[0], peers },
      onEvent: (event) => events.push(event)
    })
    const lead = (i) =>
      awaitCondition(`${peers[i]} leads`, async () => {
        await fetch(`http://${peers[0]}/pd/api/v1/leader/transfer/${peers[i]}`, { method: "POST" })
        return (await (await fetch(`http://${peers[0]}/pd/api/v1/leader`)).json()).name === peers[i] || undefined
      })
    await lead(2)
    await order(db)
    await without.waitForLine(/is stalled/)
    await awaitCondition("the program is told", () => events.find(({ type }) => type === "backup-stalled"))
    expect(await (await fetch(`http://${peers[2]}/metrics`)).text()).toMatch(/kind="backup-stands".* 1$/m)

    await lead(1)
    await following(db)
    await order(db)
    await second.kill()
    await lead(0)
    await order(db)
    expect((await following(db)).restorable).toHaveLength(1)
    await order(db)
    await db.close()
    expect(await rowsIn(backup.to, { key })).toBe(5)
    expect(JSON.stringify(events) + programs.output()).not.toContain(key)
  },
  timeoutMs
)

test(
  "a directory of handovers becomes a node only with its archive, and only if it has held the archive last",
  async () => {
    await using programs = makePrograms()
    const backup = { to: programs.at("archive"), restoreIfEmpty: true }
    for (const name of ["stale", "last"]) {
      await using db = await open(programs.at(name), { backup, onEvent() {} })
      await order(db)
    }
    const [host] = freeAddresses(1)
    const asNode = (name, more) => open(programs.at(name), { cluster: { host, peers: host }, onEvent() {}, ...more })
    await expect(asNode("last", {})).rejects.toThrow("Give the node that archive")
    await expect(asNode("stale", { backup })).rejects.toThrow("another database has held the archive")
    {
      await using db = await asNode("last", { backup })
      await order(db)
    }
    expect(await rowsIn(backup.to)).toBe(3)
  },
  timeoutMs
)

huntTest(
  "a new cluster does not open beside an archive with data, unless it restores it",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    {
      await using lost = await open(programs.at("lost"), { backup: { to } })
      await order(lost)
    }
    const [host] = freeAddresses(1)
    const asNode = (backup) => open(programs.at("new"), { backup, cluster: { host, peers: host }, onEvent() {} })
    await expect(asNode({ to })).rejects.toThrow("this cluster is new and empty, but its archive")
    for (const backup of [{ to, restoreIfEmpty: true }, { to }]) {
      await using db = await asNode(backup)
      await order(db)
    }
    expect(await rowsIn(to)).toBe(3)
  },
  timeoutMs
)

huntTest(
  "a directory that becomes a node without the option is noticed, and so is a node with another archive and key",
  async () => {
    await using programs = makePrograms()
    const [to, other] = [programs.at("archive"), programs.at("other")]
    await (await open(programs.at("a"), { backup: { to } })).close()
    await (await open({ backup: { to: other, key: "ab".repeat(32) } })).close()
    const [host, second] = freeAddresses(2)
    await using db = await open(programs.at("a"), { cluster: { host, peers: host }, onEvent: () => {} })
    expect(await statusWith(db, "the cluster knows the backup", () => true)).toMatchObject({
      to,
      problem: expect.stringContaining("has become a node of this cluster")
    })
    const node = programs.reefkv(["node", "--data", "b", "--host", second, "--peers", host, "--backup.to", other])
    await node.waitForLine(/does not run, because the cluster's backup goes to/)
    await node.waitForLine(/cannot continue the backup when it leads the schedulers: .*encrypted/)
  },
  timeoutMs
)

huntTest(
  "--follow sends the last changes of a cluster when it is stopped",
  async () => {
    await using programs = makePrograms()
    const [host] = freeAddresses(1)
    await using db = await open(programs.at("a"), { cluster: { host, peers: host }, onEvent: () => {} })
    const follow = programs.reefkv(["ctl", "--pd", host, "backup", "followed", "--follow"])
    await follow.waitForLine(/following/)
    await order(db)
    expect(await follow.stop()).toMatchObject({ code: 0, stderr: expect.stringContaining("has all changes") })
    expect(await rowsIn(programs.at("followed"))).toBe(1)
  },
  timeoutMs
)
