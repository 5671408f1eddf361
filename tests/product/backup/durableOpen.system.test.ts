/** `open` with `backup: { durable: true }`: what it refuses, and directories that several processes share. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { startStandIn } from "../../../packages/backup/src/archive/testing/standIn.ts"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-durable-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))
const orders = collection("orders", { key: [Number], value: unchecked() })
const onEvent = () => {}
const errorOf = (call) =>
  call.then(
    () => "no error",
    (error) => error
  )
const backupIn = ({ credentials, endpoint }) => {
  const { expiration: _, ...keys } = credentials()
  return { to: "s3://bucket/shop", durable: true, s3: { endpoint, ...keys } }
}

/** Another process that has the directory open. */
const openElsewhere = async (directory, options) => {
  const program = `const { open } = await import(${JSON.stringify(join(import.meta.dir, "../../../packages/reefkv/src/index.ts"))})
    await open(${JSON.stringify(directory)}, { ...${JSON.stringify(options)}, onEvent() {} })
    console.log("open")
    process.stdin.resume()`
  const child = Bun.spawn([process.execPath, "-e", program], { stdin: "pipe" })
  await child.stdout.getReader().read()
  const kill = async () => {
    child.kill("SIGKILL")
    await child.exited
  }
  return { kill, [Symbol.asyncDispose]: kill }
}

test("open refuses a wrong option, a cluster, and a bucket without conditional writes", async () => {
  const backup = { to: join(root, "unused"), durable: true }
  for (const [options, text] of [
    [{ backup: { ...backup, durable: "yes" } }, "durable must be true or false"],
    [{ backup: { ...backup, restoreIfEmpty: false } }, "restoreIfEmpty cannot be false"],
    [{ backup, cluster: { host: "127.0.0.1" } }, "only for an embedded database"]
  ]) {
    expect((await errorOf(open(join(root, "refused"), options))).message).toContain(text)
  }
  for (const conditions of ["ignored", "refused"]) {
    await using bucket = startStandIn(conditions)
    const error = await errorOf(open({ backup: backupIn(bucket) }))
    expect(error).toMatchObject({ reason: "refused", message: expect.stringContaining("condition") })
  }
})

test.each([{}, { restoreIfEmpty: true }, { durable: true }])(
  "a program with the backup %j restarts beside a worker without the option, and the archive gets the writes of both",
  async (kind) => {
    const folder = mkdtempSync(join(root, "worker-"))
    const [directory, to] = [join(folder, "db"), join(folder, "archive")]
    const openApart = (options) => {
      globalThis[Symbol.for("reefkv/directories/2")]?.clear()
      return open(directory, { ...options, onEvent })
    }
    const first = await openApart({ backup: { to, ...kind } })
    await using worker = await openApart({})
    await worker.in(orders).put([0], "worker")
    await first.close()
    for (const run of [1, 2]) {
      expect(await worker.in(orders).count()).toBe(2 * run - 1)
      await using program = await openApart({ backup: { to, ...kind } })
      await Promise.all([program.in(orders).put([run], "program"), worker.in(orders).put([-run], "worker")])
    }
    await using copy = await open()
    await copy.restore(to)
    expect(await copy.in(orders).count()).toBe(5)
  },
  60_000
)

test("open refuses a directory whose owner has a backup without the option", async () => {
  const [directory, to] = [join(root, "mixed"), join(root, "mixed-archive")]
  await using _owner = await openElsewhere(directory, { backup: { to } })
  const error = await errorOf(open(directory, { backup: { to, durable: true }, onEvent }))
  expect(error.message).toContain("already open without durable")
}, 60_000)

test("a guest's commit waits for the bucket, also when the guest becomes the owner meanwhile", async () => {
  await using bucket = startStandIn()
  const [arrived, repeated, recovered] = Array.from({ length: 3 }, () => Promise.withResolvers())
  let stalled: typeof arrived | undefined
  await using proxy = Bun.serve({
    hostname: "127.0.0.1",
    port: 0,
    idleTimeout: 0,
    async fetch(request) {
      const { pathname, search } = new URL(request.url)
      const { headers, method } = request
      const body = method === "PUT" ? await request.bytes() : undefined
      if (stalled === undefined || body === undefined || !pathname.includes("/log/")) {
        return fetch(bucket.endpoint + pathname + search, { body, headers, method })
      }
      stalled.resolve()
      await recovered.promise
      return new Response(null, { status: 503 })
    }
  })
  const options = { backup: backupIn({ ...bucket, endpoint: proxy.url.origin }), onEvent, timeoutMs: 50_000 }
  await using owner = await openElsewhere(join(root, "shared"), options)
  await using guest = await open(join(root, "shared"), options)
  await guest.in(orders).put([1], "first")
  stalled = arrived
  const write = guest.in(orders).put([2], "second")
  await arrived.promise
  const calls = [write, guest.in(orders).get([2]), guest.in(orders).count()]
  expect(await guest.in(orders).get([1])).toBe("first")
  await owner.kill()
  stalled = repeated
  await repeated.promise
  calls.push(guest.in(orders).get([2]))
  expect(await Promise.race([...calls, Bun.sleep(600).then(() => "all wait")])).toBe("all wait")
  stalled = undefined
  recovered.resolve()
  expect((await Promise.all(calls)).slice(1)).toEqual(["second", 2, "second"])
  await using copy = await open(options)
  expect(await copy.in(orders).get([2])).toBe("second")
}, 60_000)
