/** `ctl` and `dashboard` on the directory of a program that is running. */

import { afterAll, beforeAll, expect, test } from "bun:test"
import { chmodSync, existsSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { indexOf, tuplesWith } from "@reefkv/database"
import { awaitCondition, spawnProcess } from "@reefkv/node/testing"
import { usualAddress } from "../../../packages/ctl/src/unusedFlags.ts"
import { collection, connect, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { ctlAt } from "../queueCommands.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-tools-"))
const directory = join(root, "app.db")
const orders = collection("orders", { key: [String, Number], value: unchecked(), index: ["state"] })
const db = await open(directory)
beforeAll(async () => {
  await db.in(orders).put(["ada", 1], { state: "paid\u001b[2J", at: new Date(0), cents: 5n })
  await db.in(orders).putMany(Array.from({ length: 60 }, (_, i) => [["bob", i], { state: "new" }]))
  await db.add(["visits"], 7n)
  await db.raw.transaction((txn) => txn.put("\u0002of another program", "x"))
})
afterAll(async () => {
  await db.close()
  rmSync(root, { recursive: true })
})

const start = (...args) =>
  spawnProcess({ name: "reefkv", main: join(import.meta.dir, "../../../packages/reefkv/src/cli/reefkv.ts"), args })
const ctl = async (...args) => {
  const { code, lines } = await start("ctl", ...args).awaitEnd()
  return `${code} ${lines.join("\n")}`
}
const inDirectory = (...args) => ctl("--data", directory, ...args)

const postPause = async (url, headers) => {
  const body = JSON.stringify({ action: "pause", queue: "mails" })
  const init = { method: "POST", headers: { "content-type": "application/json", ...headers }, body }
  return (await fetch(new URL("api/queues", url), init)).status
}

test("ctl shows collections and rows", async () => {
  expect((await inDirectory("collections")).split("\n").slice(1)).toEqual([
    "orders        61  string, number  state",
    "(counters)     1"
  ])
  expect(await inDirectory("rows", "orders", "ada")).toBe(
    "0 ['ada', 1]\t{ state: 'paid\\x1B[2J', at: 1970-01-01T00:00:00.000Z, cents: 5n }"
  )
  expect(await inDirectory("--json", "rows", "(counters)")).toBe('0 {"key":["visits"],"value":"7"}')
})

test("ctl checks and repairs indexes", async () => {
  await db.raw.transaction(async (txn) => {
    for await (const [entry] of txn.scan({ ...tuplesWith(indexOf("orders", "state")), limit: 1 })) txn.delete(entry)
  })
  expect(await inDirectory("check-indexes")).toMatch(/^1 .*missing: row \["bob", 0\] in state/s)
  expect(await inDirectory("check-indexes", "orders", "--repair")).toMatch(/^0 orders: .*faults 1, repaired 1/)
  expect(await db.in(orders).by("state", "new").count()).toBe(60)
})

test("ctl searches by an index, shows one row in full, and tells queues apart", async () => {
  expect(await inDirectory("rows", "orders", "--index", "state", "paid*")).toMatch(/^0 \['ada', 1\]\t[^\n]*$/)
  expect(await inDirectory("row", "orders", "ada", "1")).toMatch(
    /^0 key +\["ada", 1\]\nexpires +never\nversion +0\n.*state: "paid\\u001b\[2J",.*cents: 5n/s
  )
  await using jobs = await open(join(root, "jobs.db"))
  await jobs.in(queue("emails", { value: unchecked() })).send("hello", { delay: "1h" })
  expect(await ctl("--data", join(root, "jobs.db"), "collections")).toMatch(
    /queue\nemails .* 0 waiting, 1 delayed, 0 running, 0 dead$/
  )
})

test("ctl operates the queue of a running program, and prints the texts of its errors as text", async () => {
  const path = join(root, "letters.db")
  await using program = await open(path, { onEvent: () => {} })
  const mails = program.in(queue("mails", { value: unchecked() }))
  for (const id of ["a", "b\u001b[2J", "c"]) await mails.send({ to: id }, { id })
  const error = new Error("no\u001b[2J\nid        forged", { cause: new Error("closed") })
  const consumer = mails.consume(() => Promise.reject(error), { attempts: 1 })
  await awaitCondition("three dead letters", async () => ((await mails.counts()).dead === 3 ? true : undefined))
  await consumer.stop()
  expect(await ctl("--data", path, "queue", "pause", "mails")).toBe('0 Paused "mails". Running jobs finish.')

  const run = (line) => ctlAt(usualAddress, "--data", path, ...line.split(" "))
  const printed = await run("queue dead mails")
  expect(printed.match(/^id .*/gm)).toEqual(["id        a", "id        b\\x1b[2J", "id        c"])
  expect(printed).toMatch(/^failed +\d{4}-.*^error +Error: no\\x1b\[2J\n.*^ +at .*^cause +Error: closed/ms)
  expect(printed).not.toContain("\u001b")
  const [{ causes, failedAt, stack }] = await Array.fromAsync(mails.dead())
  const json = JSON.parse(await run("--json queue dead mails a"))
  expect(json).toMatchObject({ id: "a", value: { to: "a" }, causes, stack, failedAt: failedAt.toISOString() })
  for (const line of ["queue discard mails", "queue discard mails a --all"]) {
    expect(await run(line)).toBe("CtlError: give either the id of a dead letter or --all")
  }
  for (const line of ["queue discard mails --all", "queue discard mails --all --count 2"]) {
    expect(await run(line)).toBe(
      'CtlError: "mails" has 3 dead letters, and nothing was deleted. Confirm with --count 3'
    )
  }
  expect(await run("queue discard mails a")).toBe('Discarded "a" of "mails".')
  expect(await run("queue resend mails a")).toContain('there is no dead letter "a" in mails')
  expect(await run("queue resend mails --all")).toBe('Resent 2 dead letters of "mails".')
  expect(await run("queue discard mails --all")).toBe('Discarded 0 dead letters of "mails".')
  expect(await run("queues")).toMatch(/\nmails +paused +2 +0 +0 +0 +\d+ s$/)
  expect([await run("queue resume mails"), (await mails.status()).paused]).toEqual(['Resumed "mails".', false])
})

test("ctl names what is wrong, and creates no directory", async () => {
  expect(await inDirectory("rows", "order")).toBe(
    '1 error: there is no collection "order"; available: orders, (counters)'
  )
  expect(await inDirectory("rows", "orders", "ada", "one")).toMatch(
    /^\d error: .*\[string, number\].*part 2 cannot be "one"/
  )
  expect(await inDirectory("stores")).toMatch(/^2 error: this command is for a cluster/)
  expect(await ctl("--data", join(root, "typo"), "scan")).toMatch(
    /^1 error: .*not the directory of an embedded database/
  )
  expect(existsSync(join(root, "typo"))).toBe(false)
})

test("a backup by ctl is restored into a directory and into a cluster, whose dashboard shows it", async () => {
  const [folder, copy] = [join(root, "backup"), join(root, "copy.db")]
  expect(await inDirectory("backup", folder)).toStartWith("0 ")
  expect(await ctl("--data", copy, "restore", folder)).toContain("restored, read again and found equal")
  await using restored = await open(copy)
  expect((await restored.in(orders).by("state", "new").toArray()).length).toBe(60)

  const cluster = start("start", "--port", "0", "--stores", "1")
  const [, pd] = await cluster.waitForLine(/connect\("(.*?)"/)
  expect(await ctl("--pd", pd, "restore", folder)).toContain("restored, read again and found equal")
  expect(await ctl("--pd", pd, "check-indexes")).toBe("0 orders: rows 61, entries 61, faults 0, repaired 0")
  await using client = await connect(pd)
  expect(await client.total(["visits"])).toBe(7n)
  expect((await client.backup(join(root, "of-cluster"))).keys).toBeGreaterThan(60)
  expect(await (await fetch(`http://${pd}/dashboard/api/collections`)).json()).toMatchObject([
    { rows: 61 },
    { rows: 1 }
  ])
  const row = await fetch(`http://${pd}/dashboard/api/row?collection=orders&id=bob,7`)
  expect(await row.json()).toMatchObject({ key: ['"bob"', "7"], value: { text: '{ state: "new" }' } })
  const mails = client.in(queue("mails", { value: unchecked() }))
  await mails.send("hello")
  const pause = (headers) => postPause(`http://${pd}/dashboard/`, headers)
  expect([await pause({ origin: "http://other.test" }), await pause({ "content-type": "text/plain" })]).toEqual([
    403, 403
  ])
  expect([(await mails.status()).paused, await pause({}), (await mails.status()).paused]).toEqual([false, 200, true])
  await cluster.stop()
})

test("the dashboard of a directory has the rows in pages, only with its key and for its own origin", async () => {
  const dashboard = start("dashboard", directory)
  const [url, key] = await dashboard.waitForLine(/http:\S+\?key=(\w+)/)
  const authorization = `Bearer ${key}`
  const get = (path, headers = { authorization }) => fetch(new URL(path, url), { headers })
  const first = await (await get("api/rows?collection=orders")).json()
  expect([first.columns, first.rows.length, first.rows[1]]).toMatchObject([
    ["state", "at", "cents"],
    50,
    { key: "'bob', 0", cells: ["'new'", "", ""] }
  ])
  const second = await (await get(`api/rows?collection=orders&after=${first.next}`)).json()
  expect([second.rows.length, second.next]).toEqual([11, undefined])
  expect((await get("api/rows?collection=orders&after=00")).status).toBe(400)
  const refused = [
    {},
    { authorization: "Bearer 00" },
    { authorization, origin: "http://other.test" },
    { authorization, host: "other.test", origin: "http://other.test" }
  ]
  for (const path of ["collections", "row?collection=orders&id=bob,7", "messages?queue=q", "message?queue=q&id=1-1"]) {
    for (const headers of refused) expect((await get(`api/${path}`, headers)).status).toBe(403)
  }
  for (const headers of refused) expect(await postPause(url, headers)).toBe(403)
  // This directory has no such queue.
  expect(await postPause(url, { authorization })).toBe(400)
  expect((await dashboard.stop()).code).toBe(0)
})

test("ctl --json collections marks a count that is only a lower bound", async () => {
  const path = join(root, "counts.db")
  await using counted = await open(path)
  for (const [name, length] of Object.entries({ few: 3, many: 10_001 })) {
    await counted.in(collection(name, { key: [Number], value: unchecked() })).load(Array(length).fill(0).entries())
  }
  expect(JSON.parse((await ctl("--data", path, "--json", "collections")).replace(/^0 /, ""))).toMatchObject([
    { name: "few", rows: 3, isPartial: false },
    { name: "many", rows: 10_000, isPartial: true }
  ])
})

test("files of export and get are private, and an export that replaces a file keeps a group that shares it", async () => {
  const [made, replaced, value] = ["made.jsonl", "replaced.jsonl", "value"].map((name) => join(root, name))
  writeFileSync(replaced, "")
  chmodSync(replaced, 0o644)
  const shared = join(root, "shared.jsonl")
  writeFileSync(shared, "")
  chmodSync(shared, 0o640)
  await db.raw.put("raw", "1")
  for (const file of [made, replaced, shared]) await ctl("--data", directory, "export", "--collection", "orders", file)
  await ctl("--data", directory, "get", "raw", "--file", value)
  const modes = [made, replaced, shared, value].map((file) => (statSync(file).mode & 0o777).toString(8))
  expect(modes).toEqual(["600", process.geteuid() === 0 ? "644" : "600", "640", "600"])
})
