/** Where `open` keeps the data, and when it refuses to guess. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { z } from "zod"
import { awaitCondition } from "../../../packages/node/src/testing/awaitCondition.ts"
import { collection, type Database, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import { databaseForEachTest } from "../../../packages/reefkv/src/testing.ts"
import driver from "../../../packages/reefkv/src/unstorage.ts"

const home = process.cwd()
let folder: string
let warnings: Array<string>
let warning: { mockRestore(): void }
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "reefkv-open-"))
  process.chdir(folder)
  warnings = []
  warning = spyOn(process, "emitWarning").mockImplementation((text) => void warnings.push(String(text)))
})
afterEach(() => {
  warning.mockRestore()
  process.chdir(home)
  rmSync(folder, { recursive: true })
})

const unset = undefined as unknown as string
const refusal = (text: string) => ({ reason: "invalid-argument", message: expect.stringContaining(text) })

test.each<[string, () => Promise<Database>]>([
  ["open()", () => open()],
  ["open({})", () => open({})],
  ['open(":memory:")', () => open(":memory:")],
  ["the engine memory with an undefined directory", () => open(unset, { engine: "memory" })],
  ["a driver without a directory", () => driver({ collection: "items" }).getInstance()]
])("%s is in memory", async (_, call) => {
  await using db = await call()
  expect(await db.add(["visits"], 1n)).toBe(1n)
  expect([readdirSync(folder), warnings]).toEqual([[], []])
})

test.each([undefined, ""])("the directory %p is refused", async (directory) => {
  for (const args of [[directory], [directory, {}], [{ directory }], [directory, { backup: { to: "archive" } }]]) {
    await expect(open(...args)).rejects.toMatchObject(refusal('or write ":memory:"'))
  }
  expect(() => driver({ collection: "items", directory })).toThrow(expect.objectContaining(refusal("directory is")))
  const hooks = []
  databaseForEachTest({ beforeEach: (hook) => hooks.push(hook), afterEach: () => {} }, { directory })
  await expect(hooks[0]()).rejects.toMatchObject(refusal("directory is"))
  expect(readdirSync(folder)).toEqual([])
})

test('a database in a directory named ":memory:" opens only by its path', async () => {
  await using first = await open("./:memory:")
  await first.add(["visits"], 1n)
  await first.close()
  await expect(open(":memory:")).rejects.toMatchObject(refusal('Open it as "./:memory:"'))
  await using db = await open("./:memory:")
  expect(await db.total(["visits"])).toBe(1n)
})

test("a listener gets a sign of a wrong result, but does not hide it", async () => {
  const events: Array<string> = []
  await using db = await open({ slowMs: 0, onEvent: ({ type }) => void events.push(type) })
  const teams = collection("teams", { key: [Number], value: unchecked() })
  const rows = { key: [Number], value: z.object({ team: z.number() }), index: ["team"] }
  await db.in(collection("rows", rows)).put([1], { team: 1 })
  await db.in(collection("rows", { ...rows, references: [{ on: "team", to: teams }] })).get([1])
  await awaitCondition("the event", () => events.find((type) => type === "reference-not-stored"))
  expect(events).toContain("slow-call")
  expect(warnings).toEqual([expect.stringContaining("team")])
})
