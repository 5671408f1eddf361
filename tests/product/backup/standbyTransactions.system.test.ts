/** The calls of an application on a durable standby, directly after a write of the holder. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { startStandIn } from "../../../packages/backup/src/archive/testing/standIn.ts"
import { collection, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-standby-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const rows = collection("rows", { key: [String], value: unchecked() })
const serializable = { isolation: "serializable" } as const
const onEvent = () => {}
const errorOf = (call) =>
  call.then(
    () => "no error",
    (error) => error
  )
const startHolder = async (backup) => {
  const db = await open({ backup, onEvent })
  await db.in(rows).put("a", 0)
  return db
}

test("transactions of an owner and of a guest see each acknowledged write", async () => {
  const backup = { to: join(root, "reads-archive"), durable: true }
  await using holder = await startHolder(backup)
  await using owner = await open(join(root, "reads"), { backup, onEvent })
  const program = `const { open } = await import(${JSON.stringify(join(import.meta.dir, "../../../packages/reefkv/src/index.ts"))})
    await open(${JSON.stringify(join(root, "shared"))}, { backup: ${JSON.stringify(backup)}, onEvent() {} })
    console.log("open")
    process.stdin.resume()`
  await using other = Bun.spawn([process.execPath, "-e", program], { stdin: "pipe", killSignal: "SIGKILL" })
  await other.stdout.getReader().read()
  await using guest = await open(join(root, "shared"), { backup, onEvent })
  await using guestWithoutOption = await open(join(root, "shared"), { onEvent })
  let count = 0
  for (const [db, options] of [
    [owner, undefined],
    [guest, serializable],
    [guestWithoutOption, serializable]
  ]) {
    for (let i = 0; i < 3; i++) {
      await holder.in(rows).put("a", ++count)
      expect(await db.transaction((tx) => tx.in(rows).get("a"), options)).toBe(count)
      await holder.raw.transaction((tx) => tx.put("raw", String(count)))
      expect(await db.raw.transaction((tx) => tx.getString("raw"), options)).toBe(String(count))
    }
  }
  await guestWithoutOption.close()
  other.kill("SIGKILL")
  await other.exited
  await holder.in(rows).put("a", "after the owner's death")
  expect(await guest.transaction((tx) => tx.in(rows).get("a"), serializable)).toBe("after the owner's death")
}, 120_000)

test("a write is not refused or skipped because of old data", async () => {
  const backup = { to: join(root, "writes-archive"), durable: true }
  const reports = queue("reports", { value: unchecked() })
  await using holder = await startHolder(backup)
  await holder.in(reports).repeat("daily", {}, { cron: "0 1 1 1 *" })
  await using standby = await open({ backup, onEvent, timeoutMs: 50_000 })
  const withdraw = (balance) => {
    if (balance < 5) throw new Error("insufficient funds")
    return balance - 5
  }
  await holder.in(reports).repeat("daily", {}, { cron: "0 2 1 1 *" })
  await holder.in(rows).put("a", 7)
  const calls = Promise.allSettled([
    standby.in(rows).update("a", withdraw),
    standby.in(reports).repeat("daily", {}, { cron: "0 1 1 1 *" })
  ])
  await holder.close()
  expect((await calls).map(({ reason }) => reason)).toEqual([undefined, undefined])
  expect(await standby.in(rows).get("a")).toBe(2)
  expect(await standby.in(reports).repeating()).toMatchObject([{ cron: "0 1 1 1 *" }])
}, 120_000)

test("a lock that the holder has released is free", async () => {
  const backup = { to: join(root, "lock-archive"), durable: true }
  await using holder = await startHolder(backup)
  await using standby = await holder.lock(["job"], { ttl: "1m" }, () => open({ backup, onEvent }))
  const locked = standby.lock(["job"], { ttl: "1m", wait: "1ms" }, () => "locked").catch(String)
  await holder.close()
  expect(await locked).toBe("locked")
}, 120_000)

test("a serializable transaction outlasts a short outage of the archive", async () => {
  await using bucket = startStandIn()
  const { expiration: _, ...keys } = bucket.credentials()
  let refusals = 0
  await using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: (request) => {
      const { pathname, search } = new URL(request.url)
      if (search.includes("start-after") && refusals-- > 0) return new Response(null, { status: 403 })
      return fetch(bucket.endpoint + pathname + search, request)
    }
  })
  const backupAt = (endpoint) => ({ to: "s3://bucket/shop", durable: true, s3: { endpoint, ...keys } })
  await using _holder = await startHolder(backupAt(bucket.endpoint))
  await using standby = await open({ backup: backupAt(proxy.url.origin), onEvent })
  refusals = 2
  expect(await standby.transaction((tx) => tx.in(rows).get("a"), serializable)).toBe(0)
  expect(refusals).toBeLessThan(0)
}, 120_000)

test("while the archive is silent, only serializable transactions fail, and they can be repeated", async () => {
  await using bucket = startStandIn()
  let silence: PromiseWithResolvers<void> | undefined
  await using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    fetch: async (request) => {
      await silence?.promise
      const { pathname, search } = new URL(request.url)
      return fetch(bucket.endpoint + pathname + search, request)
    }
  })
  const { expiration: _, ...keys } = bucket.credentials()
  const backupAt = (endpoint) => ({ to: "s3://bucket/shop", durable: true, s3: { endpoint, ...keys } })
  await using _holder = await startHolder(backupAt(bucket.endpoint))
  await using standby = await open({ backup: backupAt(proxy.url.origin), onEvent })
  let runs = 0
  const read = (options) =>
    standby.transaction((tx) => {
      runs++
      return tx.in(rows).get("a")
    }, options)
  silence = Promise.withResolvers()
  const error = await errorOf(read({ timeoutMs: 200 }))
  expect(error).toMatchObject({ reason: "unavailable", message: expect.stringContaining("s3://bucket/shop") })
  expect(error.message).toContain('isolation: "snapshot"')
  const aborting = new AbortController()
  const aborted = errorOf(read({ ...serializable, signal: aborting.signal }))
  aborting.abort()
  expect([(await aborted).reason, runs]).toEqual(["closed", 0])
  expect([await read({ isolation: "snapshot" }), await standby.in(rows).get("a")]).toEqual([0, 0])
  silence.resolve()
  expect([await read(serializable), runs]).toEqual([0, 2])
}, 120_000)

test("references are checked on the holder's data", async () => {
  const backup = { to: join(root, "references-archive"), durable: true }
  const notes = collection("notes", {
    key: [Number],
    value: unchecked(),
    index: ["row"],
    references: [{ on: "row", to: rows }]
  })
  await using holder = await startHolder(backup)
  await holder.in(rows).putMany(["gone", "used"].map((key) => [key, 0]))
  await holder.in(notes).put(1, { row: "a" })
  await using standby = await open({ backup, onEvent, timeoutMs: 50_000 })
  await holder.transaction((tx) =>
    Promise.all([tx.in(rows).put("new", 0), tx.in(rows).delete("gone"), tx.in(notes).put(1, { row: "used" })])
  )
  const calls = Promise.allSettled([
    ...["new", "gone"].map((row, i) => standby.transaction((tx) => tx.in(notes).put(2 + i, { row }))),
    ...["a", "used"].map((row) => standby.transaction((tx) => tx.in(rows).delete(row)))
  ])
  await holder.close()
  expect((await calls).map((one) => one.reason?.reason ?? one.status)).toEqual([
    "fulfilled",
    "missing-parent",
    "fulfilled",
    "has-children"
  ])
}, 120_000)
