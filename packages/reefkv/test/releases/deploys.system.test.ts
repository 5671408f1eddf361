/** The code of a release is the older version of a program, on one directory with today's code. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as today from "../../src/index.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const timeoutMs = 180_000
let directory: string
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "reefkv-deploys-"))
})
afterEach(() => rmSync(directory, { recursive: true, force: true }))

const packageOf = async (release: string) => import(join(await checkoutOf(release), "packages/reefkv/src/index.ts"))
const users = (code, options) => code.collection("users", { key: [Number], value: code.unchecked(), ...options })
const reasonOf = (call) =>
  call.then(
    () => "done",
    ({ reason }) => reason
  )
const ids = async (list) => (await list.toArray()).map(([[id]]) => id)
const migrations = [
  { up: ({ mail, ...rest }) => ({ ...rest, email: mail }), down: ({ email, ...rest }) => ({ ...rest, mail: email }) }
]

test.skipIf(!hasCommit("4f46eaab"))(
  "4f46eaab works beside a migration with a way back and an index that has become unique",
  async () => {
    const released = await packageOf("4f46eaab")
    await using db = await today.open(directory)
    await using oldDb = await released.open(directory)
    // Each definition is checked anew, as at the start of a program.
    const older = () => oldDb.in(users(released, { unique: ["mail"], index: ["phone"] }))
    await older().put([1], { mail: "a", phone: "1" })
    await db.indexed(users(today, { unique: ["mail", "phone"] }))
    expect(await reasonOf(older().put([2], { mail: "b", phone: "1" }))).toBe("taken")
    await older().put([1], { mail: "a", phone: "2" })

    const newer = users(today, { unique: ["email", "phone"], migrations })
    await db.in(newer).put([2], { email: "b", phone: "1" })
    expect(await older().get(2)).toEqual({ mail: "b", phone: "1" })
    await db.upgrade(newer)
    expect(await reasonOf(older().get(2))).toBe("other-shape")
    await db.in(newer).put([3], { email: "c", phone: "3" })
    await db.downgrade(newer, { migrations: 0 })
    expect([await ids(older().by("mail", "c")), await ids(older().by("phone", "2"))]).toEqual([[3], [1]])
    expect(await reasonOf(older().put([4], { mail: "d" }))).toBe("done")
  },
  timeoutMs
)

test.skipIf(!hasCommit("646aee5a"))(
  "646aee5a comes back after a downgrade and a dropped index",
  async () => {
    const released = await packageOf("646aee5a")
    const older = users(released, { unique: ["mail"] })
    await using db = await today.open(directory)
    await db.in(users(today, { unique: ["mail"], index: ["phone"] })).put([1], { mail: "a", phone: "1" })
    const newer = users(today, { unique: ["email"], migrations })
    await db.upgrade(newer)
    await db.dropIndex(newer, "phone")
    await db.downgrade(newer, { migrations: 0 })
    // That release cannot open today's files, but it shares a cluster. So it gets the same keys and values.
    const pairs = await db.raw.snapshot().scan({}).toArray()
    await using oldDb = await released.open()
    await oldDb.raw.transaction(async (txn) => {
      for (const [key, value] of pairs) txn.put(key, value)
    })
    expect(await oldDb.in(older).by("mail", "a").toArray()).toEqual([[[1], { mail: "a", phone: "1" }]])
    expect(await reasonOf(oldDb.in(older).put([2], { mail: "a" }))).toBe("taken")
    expect(await reasonOf(oldDb.in(older).put([2], { mail: "b" }))).toBe("done")
  },
  timeoutMs
)
