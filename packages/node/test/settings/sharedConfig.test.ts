import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join, relative } from "node:path"
import { Effect, FileSystem, Option } from "effect"
import { readSharedConfig } from "../../src/local/sharedConfig.ts"

const read = (text: string, flags = {}, isOneProcess = true) =>
  readSharedConfig({ path: Option.some("a.toml"), flags, aboutTls: "no TLS", isOneProcess }).pipe(
    Effect.match({ onFailure: ({ message }) => message, onSuccess: ({ settings }) => settings }),
    Effect.provide(FileSystem.layerNoop({ readFile: () => Effect.succeed(Buffer.from(text)) })),
    Effect.runPromise
  )

test.each([
  ["server.addr", "127.0.0.1:20160"],
  ["server.advertise-addr", "a:1"],
  ["server.status-addr", "a:1"],
  ["pd.endpoints", "a:1"],
  ["storage.data-dir", "data"],
  ["storage.memory", "1GiB"],
  ["security.cert-path", "a.pem"],
  ["log.format", "json"]
])("%s is refused by name", async (name, value) => {
  expect(await read(`${name} = "${value}"`)).toStartWith(`${name} (a.toml) cannot be used here: `)
})

test("only the keys that are set are passed on, and a flag overrides the file", async () => {
  const text = '[storage]\nengine = "rocksdb"\napi-version = "v2"\nmemory = "1GiB"'
  expect(await read(text, { "storage.engine": "memory", "storage.api-version": undefined }, false)).toEqual({
    "storage.engine": "memory",
    "storage.api-version": "v2",
    "storage.memory": "1GiB"
  })
})

test("the example file is accepted", async () => {
  const example = readFileSync(join(import.meta.dir, "../../../../reefkv.example.toml"), "utf8")
  expect(await read(example)).toMatchObject({ "storage.engine": "sqlite" })
})

test("a size is passed on with its unit, and an engine's module with its absolute path", async () => {
  const engine = join(import.meta.dir, "../../../../examples/engine/logEngine.ts")
  expect(await read(`storage.engine = './${relative(".", engine)}'\nstorage.cache-size = 8388608`)).toEqual({
    "storage.engine": engine,
    "storage.cache-size": "8388608B"
  })
})
