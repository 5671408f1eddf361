import { expect, test } from "bun:test"
import { existsSync, readdirSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { freeAddresses } from "@reefkv/node/testing"
import { open } from "../../../packages/reefkv/src/index.ts"
import { makePrograms } from "../backup/programs.ts"
import { look, order } from "../backup/shop.ts"
import { archiveOrders } from "./archived.ts"

test("a wrong clear() is undone by a program and by ctl, and a wrong key restores nothing", async () => {
  await using files = makePrograms()
  const [to, key, wrong] = [files.at("archive"), "ab".repeat(32), "cd".repeat(32)]
  const at = await archiveOrders({ to, key })

  await using copy = await open(":memory:")
  await expect(copy.restore(to, { at: "yesterday", key })).rejects.toThrow("at must be a Date")
  const message = await copy.restore(to, { at, key: wrong }).catch((error) => error.message)
  expect(message).toContain("key")
  expect(message).not.toContain(wrong)
  expect(await copy.restore(to, { at, key })).toMatchObject({ at })
  expect(await look(copy)).toMatchObject({ rows: 2, counter: 2 })

  writeFileSync(files.at("key"), key)
  const restore = (time) => files.ctl("--data", "new.db", "restore", to, "--at", time, "--key-file", "key")
  expect(await restore("2 days ago")).toMatchObject({ code: 1, text: expect.stringContaining("oldest base") })
  expect(existsSync(files.at("new.db"))).toBe(false)
  expect(await restore(at.toISOString())).toMatchObject({
    code: 0,
    text: expect.stringContaining(`keys restored from ${to}, as of ${at.toISOString()}`)
  })
  await using restored = await open(files.at("new.db"))
  expect(await look(restored)).toMatchObject({ rows: 2, counter: 2 })
  const verified = await files.ctl("backup", "verify", to, "--key-file", "key")
  expect(verified).toMatchObject({ code: 0, text: expect.stringContaining("The archive is intact") })
}, 120_000)

test("a killed restore leaves a directory that does not open, and one of two new processes finishes it", async () => {
  await using files = makePrograms()
  const [to, directory] = [files.at("archive"), files.at("db")]
  await archiveOrders({ to })
  const start = (...step) => files.start(join(import.meta.dir, "restorer.ts"), [to, directory, ...step]).awaitEnd()
  for (const step of ["base", "log"]) {
    expect(await start(step)).toMatchObject({ signal: "SIGKILL" })
    await expect(open(directory)).rejects.toThrow("restore")
  }
  const found = (await Promise.all([start(), start()])).map(({ code, lines }) => {
    expect(code, lines.join("\n")).toBe(0)
    return JSON.parse(lines.at(-1))
  })
  for (const one of found) expect(one).toMatchObject({ rows: 1, newest: 3, counter: 3 })
  expect(found.map(({ hasRestored }) => hasRestored).sort()).toEqual([false, true])
}, 120_000)

test("ctl restores a time into a cluster, and refuses a cluster with data", async () => {
  await using files = makePrograms()
  const to = files.at("archive")
  const at = await archiveOrders({ to })
  const [host] = freeAddresses(1)
  await using db = await open(files.at("node"), { cluster: { host, peers: host }, onEvent() {} })
  const { code, text } = await files.ctl("--pd", host, "restore", to, "--at", at.toISOString())
  expect(code, text).toBe(0)
  expect(await look(db)).toMatchObject({ rows: 2, counter: 2 })
  await expect(db.restore(to)).rejects.toThrow("the cluster is not empty")
  expect(await order(db)).toBe(3)
}, 120_000)

test("ctl verifies a manual backup, and names a missing file", async () => {
  await using files = makePrograms()
  const to = files.at("manual")
  await using db = await open(":memory:")
  await order(db)
  await db.backup(to)
  await expect(db.restore(to, { at: new Date() })).rejects.toThrow("only one moment")
  expect(await files.ctl("backup", "verify", to)).toMatchObject({ code: 0, text: expect.stringContaining("is intact") })
  const name = readdirSync(to).find((one) => one.endsWith(".txn"))
  rmSync(join(to, name))
  const { code, text } = await files.ctl("backup", "verify", to)
  expect({ code, text }).toEqual({ code: 1, text: expect.stringContaining(name) })
  expect(text).not.toContain("Nothing was written")
}, 120_000)
