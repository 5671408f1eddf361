/** The clock offset of a database reaches its guests, the clients of a cluster, the tools, and a copy that is restored. */
import { expect, spyOn, test } from "bun:test"
import { connectEndpoint } from "@reefkv/backup"
import { freeAddresses } from "@reefkv/node/testing"
import { Effect } from "effect"
import { openFiles } from "../../packages/ctl/test/transfer/files.ts"
import { collection, connect, open, queue, unchecked } from "../../packages/reefkv/src/index.ts"
import { makePrograms } from "./backup/programs.ts"

const hour = 3_600_000
const year = 8_760 * hour
const realNow = Date.now
const notes = collection("notes", { key: [Number], value: unchecked() })
const jobs = queue("jobs", { value: unchecked() })
const onEvent = () => {}

const glitch = async (db) => {
  using _ = spyOn(Date, "now").mockImplementation(() => realNow() + year)
  await db.snapshot().timestamp()
}
const hoursUntil = (date) => Math.abs(Math.round((Number(new Date(date)) - Date.now()) / hour))
const expectJobToWait = async (db) => {
  expect(hoursUntil(Number((await db.snapshot().timestamp()) >> 18n))).toBe(8_760)
  await db.in(jobs).send(1, { at: new Date(Date.now() + hour) })
  expect(await db.in(jobs).counts()).toMatchObject({ waiting: 0, delayed: 1 })
}

test("a guest gives dates, and a restored copy keeps the remaining time of rows and raw keys", async () => {
  await using programs = makePrograms()
  const options = { onEvent, backup: { to: programs.at("archive"), restoreIfEmpty: true } }
  {
    await using owner = await open(programs.at("first"), options)
    await glitch(owner)
    await using guest = await open(programs.at("first"), { onEvent })
    await expectJobToWait(guest)
    await owner.in(notes).put([1], {}, { ttl: "1h" })
    await owner.raw.put("key", "value", { ttlSeconds: 3_600 })
  }
  await using copy = await open(programs.at("second"), options)
  expect(await copy.in(notes).expiresIn(1)).toBeWithin(hour / 2, hour + 1)
  expect(await copy.raw.getTtl("key")).toBeWithin(1_800, 3_602)
}, 60_000)

test("the clients and tools of a cluster give and show dates", async () => {
  await using programs = makePrograms()
  const [address] = freeAddresses(1)
  const node = programs.reefkv(["node", "--data", programs.at("node"), "--host", address, "--peers", address])
  await node.waitForLine(/^node of cluster/)
  await using db = await connect([address], { onEvent })
  const raise = Effect.flatMap(connectEndpoint({ endpoints: [address] }), (one) =>
    one.raiseTimestamps(BigInt(Date.now() + year) << 18n)
  )
  await Effect.runPromise(Effect.scoped(raise))
  await expectJobToWait(db)
  await db.in(notes).put([1], {}, { ttl: "2h" })
  const dateIn = async (...args) =>
    /\d{4}-\d\d-\d\dT[\d:.]+Z/.exec(JSON.stringify(await programs.ctl("--pd", address, "--json", ...args)))[0]
  expect(hoursUntil(await dateIn("rows", "notes"))).toBe(2)
  expect(hoursUntil(await dateIn("backup", programs.at("manual")))).toBe(0)
}, 60_000)

test("an export has dates, and an import reads them", async () => {
  await using files = await openFiles()
  await glitch(files.db)
  await files.db.in(notes).put([1], {}, { ttl: "2h" })
  const file = await files.exported("notes")
  expect(hoursUntil(JSON.parse(file).expires)).toBe(2)
  expect(await files.imported("notes", file, { overwrite: true })).toBe(1)
  expect(await files.db.in(notes).expiresIn(1)).toBeWithin(hour, 2 * hour + 1)
})
