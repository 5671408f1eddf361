/** What `open` checks with the option `backup` but without `restoreIfEmpty`, and without the option. */
import { expect, test } from "bun:test"
import { existsSync, readdirSync, rmSync } from "node:fs"
import { embeddedEndpoint, forgetHandovers } from "@reefkv/backup"
import { open as openByteStore } from "@reefkv/embedded"
import { Effect } from "effect"
import { open } from "../../../packages/reefkv/src/index.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { orders } from "./container.ts"
import { makePrograms } from "./programs.ts"

useVirtualTime()

const timeoutMs = 120_000
const row = { by: "test" }
const openIn = ({ at }, name: string, more = {}) =>
  open(name === ":memory:" ? name : at(name), { backup: { to: at("archive"), ...more }, onEvent() {} })
const write = async (opening, id: string) => {
  await using db = await opening
  await db.in(orders).put([id], row)
}
const archivedCount = async ({ at }) => {
  await using copy = await open(":memory:")
  await copy.restore(at("archive"))
  return await copy.in(orders).count()
}
const refused = (text: string) => ({ reason: "refused", message: expect.stringContaining(text) })

test(
  "a new database is refused beside an archive with data, and opens after a restore",
  async () => {
    await using files = makePrograms()
    await write(openIn(files, "volume"), "first")
    await (await open(files.at("opened"))).close()
    for (const name of ["absent", "opened", ":memory:"])
      await expect(openIn(files, name)).rejects.toMatchObject({
        ...refused("is new and empty, but its archive"),
        code: "behind-archive"
      })
    expect(existsSync(files.at("absent"))).toBe(false)
    {
      await using db = await open(files.at("opened"))
      await db.restore(files.at("archive"))
    }
    await write(openIn(files, "opened"), "second")
    expect(await archivedCount(files)).toBe(2)
  },
  timeoutMs
)

test(
  "several opens begin one new database, which also opens again while it has no rows",
  async () => {
    await using files = makePrograms()
    const all = await Promise.all([1, 2, 3].map(() => openIn(files, "db")))
    await all[0].flushBackup()
    for (const db of [await openIn(files, "db"), ...all]) await db.close()
    await write(openIn(files, "db"), "first")
    expect(await archivedCount(files)).toBe(1)
  },
  timeoutMs
)

test.each([{ restoreIfEmpty: true }, { durable: true }])(
  "a directory with %j refuses the writes of a script, until its last holder has removed the option",
  async (handsOver) => {
    await using files = makePrograms()
    await write(openIn(files, "volume", handsOver), "first")
    await write(openIn(files, "other", handsOver), "second")
    {
      await using script = await open(files.at("volume"), { onEvent() {} })
      expect(await script.in(orders).get(["first"])).toEqual(row)
      await expect(script.in(orders).put(["script"], row)).rejects.toMatchObject(refused("without that option backup"))
      const swap = script.raw.compareAndSwap("script", undefined, "1")
      await expect(swap).rejects.toMatchObject(refused("without that option backup"))
    }
    await expect(openIn(files, "volume")).rejects.toMatchObject(refused("another database has held the archive"))
    await write(openIn(files, "volume", handsOver), "third")
    await (await openIn(files, "volume")).close()
    await write(open(files.at("volume"), { onEvent() {} }), "script")
    await (await openIn(files, "volume")).close()
    expect(await archivedCount(files)).toBe(4)
  },
  timeoutMs
)

test(
  "a directory whose backup was forgotten by 0.13, which kept the handover record, accepts writes",
  async () => {
    await using files = makePrograms()
    await write(openIn(files, "volume", { restoreIfEmpty: true }), "first")
    const reports = files.at("volume", "scheduler", "backups")
    for (const name of readdirSync(reports)) rmSync(`${reports}/${name}`)
    await using db = await open(files.at("volume"))
    await db.in(orders).put(["second"], row)
    expect(await db.in(orders).count()).toBe(2)
  },
  timeoutMs
)

test(
  "a directory that restoreIfEmpty has filled continues the archive without that option",
  async () => {
    await using files = makePrograms()
    await write(openIn(files, "lost", { restoreIfEmpty: true }), "first")
    await (await openIn(files, "new", { restoreIfEmpty: true })).close()
    await write(openIn(files, "new"), "second")
    expect(await archivedCount(files)).toBe(2)
  },
  timeoutMs
)

test(
  "a script that only reads a directory of handovers leaves its expired rows alone",
  async () => {
    await using files = makePrograms()
    {
      await using db = await openIn(files, "volume", { restoreIfEmpty: true })
      await db.in(orders).put(["brief"], row, { ttl: "20s" })
    }
    const events = []
    await using script = await open(files.at("volume"), { onEvent: ({ type }) => events.push(type) })
    await script.in(orders).count()
    await pause(120_000)
    expect([await script.in(orders).count(), events]).toEqual([0, ["backup-stalled"]])
  },
  timeoutMs
)

test(
  "a standby that was killed while it replaced its rows shows none until it has finished",
  async () => {
    await using files = makePrograms()
    const handsOver = { restoreIfEmpty: true }
    await write(openIn(files, "holder", handsOver), "first")
    await (await openIn(files, "standby", handsOver)).close()
    {
      await using store = await openByteStore({ directory: files.at("standby") })
      const markMixed = Effect.gen(function* () {
        const endpoint = yield* embeddedEndpoint({ raw: store.client, txn: store.txnClient }, store.embedded)
        const { records } = endpoint
        const record = JSON.parse(yield* records.get("log/handover"))
        yield* records.set(
          "log/handover",
          JSON.stringify({ ...record, position: { ...record.position, isMixed: true } })
        )
        expect((yield* Effect.flip(forgetHandovers(endpoint))).message).toContain("a mix of two states")
      })
      await Effect.runPromise(Effect.scoped(markMixed))
    }
    {
      await using script = await open(files.at("standby"), { onEvent() {} })
      const message = expect.stringContaining("reads wait until this standby has replaced its rows")
      await expect(script.in(orders).get(["first"])).rejects.toMatchObject({ message })
    }
    await expect(openIn(files, "standby")).rejects.toMatchObject(refused("has not finished replacing its rows"))
    await using standby = await openIn(files, "standby", handsOver)
    expect(await standby.in(orders).get(["first"])).toEqual(row)
  },
  timeoutMs
)
