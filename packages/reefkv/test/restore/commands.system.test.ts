import { expect, test } from "bun:test"
import { existsSync, writeFileSync } from "node:fs"
import { awaitCondition } from "@reefkv/process/testing"
import { open } from "../../src/index.ts"
import { makePrograms } from "../backup/programs.ts"
import { look, order, orders } from "../backup/shop.ts"

test("a wrong clear() is undone by a program and by ctl, and a wrong key restores nothing", async () => {
  await using files = makePrograms()
  const [to, key, wrong] = [files.at("archive"), "ab".repeat(32), "cd".repeat(32)]
  const events = []
  const db = await open(files.at("db"), { backup: { to, key }, onEvent: ({ type }) => events.push(type) })
  await order(db)
  await awaitCondition("the first base", () => events.find((type) => type === "backup-current"))
  await order(db)
  const at = new Date(Date.now() + 50)
  await awaitCondition("a later time", () => Date.now() > at.getTime() + 50 || undefined)
  await db.in(orders).clear()
  await db.close()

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
    text: expect.stringContaining("Raw keys are as of")
  })
  await using restored = await open(files.at("new.db"))
  expect(await look(restored)).toMatchObject({ rows: 2, counter: 2 })
  const verified = await files.ctl("backup", "verify", to, "--key-file", "key")
  expect(verified).toMatchObject({ code: 0, text: expect.stringContaining("The archive is intact") })
}, 60_000)
