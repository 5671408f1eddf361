/** `import --raw` and `put` through a gateway that drops the connection of one write. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { once } from "node:events"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { connect, createServer } from "node:net"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Exit, Scope } from "effect"
import { batchItemsMax } from "../../../backup/src/common/Batch.ts"
import { freeAddresses } from "../../../node/src/testing/freeAddresses.ts"
import { ResentKeys, resentKeysMax } from "../../src/ResentKeys.ts"
import { startClusterIn } from "../support/cluster.ts"
import { outputAt, runAt } from "../support/runCtl.ts"

const directory = mkdtempSync(join(tmpdir(), "reefkv-import-"))
const scope = Scope.makeUnsafe()
const [host, port] = freeAddresses(1)[0].split(":")
let cluster: Awaited<ReturnType<typeof startClusterIn>>
let dropsAt: string | undefined

const gateway = createServer((client) => {
  const store = connect(Number(port), host)
  client.on("data", (bytes: Buffer) => {
    if (dropsAt === undefined || !bytes.includes(dropsAt)) return void store.write(bytes)
    dropsAt = undefined
    client.destroy()
  })
  store.pipe(client)
  client.on("error", () => store.destroy()).on("close", () => store.destroy())
  store.on("error", () => client.destroy())
})

beforeAll(async () => {
  await once(gateway.listen(0, "127.0.0.1"), "listening")
  const advertiseAddress = `127.0.0.1:${gateway.address().port}`
  cluster = await startClusterIn(scope, { host, port: Number(port), advertiseAddress })
}, 120_000)
afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  gateway.close()
  rmSync(directory, { recursive: true })
})

test.each([
  {
    isResent: true,
    lastKey: "state",
    warning: /follows\nwarning: check the key state, which the file repeats: .* sent twice/
  },
  { isResent: true, lastKey: "other", warning: /^warning: .* attempt 2 of 7 follows$/ },
  { isResent: false, lastKey: "state", warning: /^$/ }
])("import names only a key that was resent and is set again: %j", async ({ isResent, lastKey, warning }) => {
  const between = Array.from({ length: batchItemsMax }, (_, i) => ({ key: `${i}`, value: "" }))
  const lines = [{ key: "state", value: "draft" }, ...between, { key: lastKey, value: "final" }]
  const file = join(directory, "lines.jsonl")
  writeFileSync(file, lines.map((line) => JSON.stringify(line)).join("\n"))
  dropsAt = isResent ? "draft" : undefined
  const { err, out } = await outputAt(cluster.address, "pipe", "import", "--raw", "--overwrite", file)
  expect([out, dropsAt]).toEqual(["1,002 keys stored", undefined])
  expect(err).toMatch(warning)
  expect(await runAt(cluster.address, "get", lastKey)).toEqual(["final"])
})

test.each([{}, { expires_at: 4_000_000_000 }])("a write whose connection is dropped is stored: %j", async (expiry) => {
  const key = `dropped/${Object.keys(expiry)}`
  const between = Array.from({ length: batchItemsMax }, (_, i) => ({ key: `${i}`, value: "" }))
  const file = join(directory, "lines.jsonl")
  const importLines = (lines: ReadonlyArray<object>) => {
    writeFileSync(file, lines.map((line) => JSON.stringify(line)).join("\n"))
    dropsAt = "draft"
    return outputAt(cluster.address, "pipe", "import", "--raw", "--overwrite", file)
  }
  await importLines([{ key, value: "draft", ...expiry }])
  expect([dropsAt, await runAt(cluster.address, "get", key)]).toEqual([undefined, ["draft"]])
  const { err } = await importLines([{ key, value: "draft", ...expiry }, ...between, { key, value: "final" }])
  expect(err).toContain(`\nwarning: check the key ${key},`)
})

test("put does not repeat a write whose answer was lost, and says that it can still be applied", async () => {
  dropsAt = "draft"
  expect(await runAt(cluster.address, "put", "once", "draft")).toContain("can still be applied")
  expect(await runAt(cluster.address, "get", "once")).not.toEqual(["draft"])
})

test("an import does not warn of a repeated key that was sent once, after another key was resent", () => {
  const resent = new ResentKeys()
  for (const key of "abb") resent.onWritten([{ key: Buffer.from(key), expiresAt: 0 }], key === "a")
  expect(resent.warning).toBeUndefined()
})

test("an import that has resent more keys than it can remember warns in general", () => {
  const resent = new ResentKeys()
  const items = Array.from({ length: resentKeysMax + 1 }, (_, i) => ({ key: Buffer.from(`${i}`), expiresAt: 0 }))
  resent.onWritten(items.slice(1), true)
  expect(resent.warning).toBeUndefined()
  resent.onWritten(items.slice(0, 1), true)
  expect(resent.warning).toStartWith("check any key that the file repeats")
})
