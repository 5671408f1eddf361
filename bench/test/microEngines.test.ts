import { afterAll, expect, test } from "bun:test"
import { writeFileSync } from "node:fs"
import { join, relative } from "node:path"
import { chooseEngines } from "../src/micro/chooseEngines.ts"
import { temporaryDirectory } from "../src/process/temporaryDirectory.ts"

const directory = temporaryDirectory()
afterAll(() => directory[Symbol.dispose]())

const custom = join(import.meta.dir, "forgetfulEngine.ts")
const configWith = (storage: string): string => {
  const path = join(directory.path, "reefkv.toml")
  writeFileSync(path, `[storage]\n${storage}`)
  return path
}

test("the engine of a configuration joins the others, with its cache size", async () => {
  const file = configWith(`engine = ${JSON.stringify(relative(directory.path, custom))}\ncache-size = "16MiB"`)
  const { cacheBytes, engines, headings } = await chooseEngines("memory", file, {})
  expect([engines, [...headings.values()], cacheBytes]).toEqual([["memory", custom], ["memory", "forgetful"], 2 ** 24])
})

test("a variable overrides the file, and an engine has one column however often it is named", async () => {
  const env = { REEFKV_STORAGE_ENGINE: custom }
  const { engines } = await chooseEngines(`memory,${custom},memory`, configWith('engine = "sqlite"'), env)
  expect(engines).toEqual(["memory", custom])
})

test.each([
  ["memory,", "", "--engines: expected names or modules between commas"],
  ["./missing.ts", "", /^--engines: .*missing\.ts/],
  ["memory", 'engin = "sqlite"', /^--config: .*did you mean storage\.engine/],
  ["memory", 'cache-size = "much"', /^--config: storage\.cache-size .*got "much"/]
])("--engines %s with the setting %p is refused", async (list, storage, message) => {
  await expect(chooseEngines(list, configWith(storage), {})).rejects.toThrow(message)
})
