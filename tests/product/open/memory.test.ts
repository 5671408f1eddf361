/** The option `memory` of `open`. `bench memory` measures what it saves. */
import { afterAll, expect, spyOn, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { makeEmbeddedClient } from "@reefkv/embedded"
import { Effect } from "effect"
import { collection, type OpenOptions, open, unchecked } from "../../../packages/reefkv/src/index.ts"

const parent = mkdtempSync(join(tmpdir(), "reefkv-memory-"))
afterAll(() => rmSync(parent, { recursive: true }))
const newDirectory = () => mkdtempSync(join(parent, "own-"))
const numbers = collection("numbers", { key: [Number], value: unchecked<number>() })

const firstBatchOf = async (options: OpenOptions): Promise<number | undefined> => {
  await using db = await open({ directory: newDirectory(), ...options })
  const written: Array<number> = []
  const rows = Array.from({ length: 2_100 }, (_, i) => [[i], i] as const)
  await db.in(numbers).load(rows, { onProgress: (count) => void written.push(count) })
  expect(await db.in(numbers).count()).toBe(rows.length)
  return written[0]
}

test("the batches of a load follow the option, and without it the container", async () => {
  using limit = spyOn(process, "constrainedMemory").mockReturnValue(2 ** 64)
  expect([await firstBatchOf({}), await firstBatchOf({ memory: "256MiB" })]).toEqual([2_048, 128])
  limit.mockReturnValue(256 * 2 ** 20)
  expect([await firstBatchOf({}), await firstBatchOf({ memory: 2 ** 30 })]).toEqual([128, 2_048])
})

test.each([
  ["256MiB", 4],
  ["1GiB", 32]
])("with the memory %s, GC lists the written keys in %d MiB", async (memory, mib) => {
  const client = makeEmbeddedClient({ directory: newDirectory(), memory })
  const { embedded } = await Effect.runPromise(Effect.scoped(client))
  expect(embedded.parts.map(({ storage }) => storage?.config.dueKeysBytesMax)).toEqual([mib * 2 ** 20])
})

test.each([
  ["64MiB", "at least 128MiB"],
  [256, "at least 128MiB"],
  ["much", 'a size such as "256MiB"'],
  ["", 'a size such as "256MiB"'],
  [Number.NaN, 'a size such as "256MiB"'],
  [null, 'a size such as "256MiB"']
])("the memory %p is refused before anything is written", async (memory, rule) => {
  const own = newDirectory()
  const backup = { to: join(own, "archive"), restoreIfEmpty: true }
  for (const more of [{}, { backup }, { cluster: { host: "127.0.0.1", peers: "127.0.0.1" } }]) {
    const error = await open(join(own, "db"), { ...more, memory: memory as string }).catch((e) => e)
    expect(error).toMatchObject({
      reason: "invalid-argument",
      message: expect.stringContaining(`memory must be ${rule}`)
    })
  }
  expect(readdirSync(own)).toEqual([])
})
