/** `export` and `import` with files that other programs have written. */
import { afterAll, beforeAll, expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Exit, Scope } from "effect"
import { startClusterIn } from "../support/cluster.ts"
import { runAt } from "../support/runCtl.ts"

const directory = mkdtempSync(join(tmpdir(), "reefkv-import-"))
const file = join(directory, "lines.jsonl")
const scope = Scope.makeUnsafe()
let pd = ""

beforeAll(async () => {
  pd = (await startClusterIn(scope, { apiVersion: "V2", status: { host: "127.0.0.1", port: 0 } })).address
}, 120_000)
afterAll(async () => {
  await Effect.runPromise(Scope.close(scope, Exit.void))
  rmSync(directory, { recursive: true })
})

const importRaw = (content: string | Uint8Array, ...flags: ReadonlyArray<string>) => {
  writeFileSync(file, content)
  return runAt(pd, "import", "--raw", file, ...flags)
}
const linesOf = (...objects: ReadonlyArray<object>): string => objects.map((one) => JSON.stringify(one)).join("\n")
const inAnHour = Math.floor(Date.now() / 1_000) + 3_600

test("import refuses text that is not UTF-8, instead of storing other bytes", async () => {
  const latin1 = Buffer.from(linesOf({ key: "cafe", value: "1" }, { key: "café", value: "2" }), "latin1")
  expect(await importRaw(latin1)).toContain("line 2: the text is not UTF-8")
  expect(await importRaw(linesOf({ key: "caf\ud800", value: "3" }))).toContain("line 1: key has a lone surrogate")
  expect(await runAt(pd, "scan", "--prefix", "caf")).toEqual([])
})

test("import reads a file with a byte order mark, CRLF, and characters across its chunks", async () => {
  const value = "€\u0085".repeat(100_000)
  expect(await importRaw(`\ufeff${linesOf({ key: "long", value })}\r\n\r\n`)).toEqual(["1 key stored"])
  expect(await runAt(pd, "export", "--raw", "--prefix", "long")).toEqual([linesOf({ key: "long", value })])
})

test("import reads UTF-16 and CR, and a null as no expiry", async () => {
  const lines = linesOf({ key: "wide/ö", value: "1", expires_at: null }, { key: "wide/ü", value: "2" })
  const wide = Buffer.from(`\ufeff${lines.replace("\n", "\r")}`, "utf16le")
  expect(await importRaw(wide)).toContain("--encoding, such as utf-16le or windows-1252")
  expect(await importRaw(wide, "--encoding", "UTF-16LE")).toEqual(["2 keys stored"])
  expect(await runAt(pd, "export", "--raw", "--prefix", "wide/")).toEqual([lines.replace(',"expires_at":null', "")])
})

test.each([
  ['{"key":"a","value":42}', "value must be a string, got 42"],
  ['{"key":"a"}', "value must be a string, but is missing"],
  ['{"key":"","value":"b"}', "key is empty"],
  ['{"key_hex":"0x1","value":"b"}', "key_hex must be a string of two hex digits for each byte"],
  ['{"key":"a","value":"new","value_hex":"62"}', "value and value_hex differ"],
  [
    '{"key":"a","value":"b","ttl":60}',
    'unknown field "ttl"; the valid fields are key, key_hex, value, value_hex, expires_at'
  ],
  [
    '{"key":"a","value":"b","expires_at":1800000000000}',
    "expires_at must be a number of seconds since 1970, and 1800000000000 looks like milliseconds"
  ],
  [
    `{"key":"a","value":"${"x".repeat(80)}","expires_at":"9"}`,
    'expires_at must be a number of seconds since 1970, got "9"'
  ],
  ['[{"key":"a","value":"b"}]', "write one object on each line"],
  ['{"key":"a","value":"b"},', "there is a comma after the object"]
])("import names line and cause for %s", async (line, cause) => {
  const said = await importRaw(`\n${line}\n`)
  expect(said).toContain(`${file}, line 2: `)
  expect(said).toContain(cause)
})

test("import skips unknown fields if it is told to, and reads what scan --json prints", async () => {
  writeFileSync(file, linesOf({ key: "more/\ufeff", value_hex: "ff", id: 7 }))
  expect(await runAt(pd, "import", "--raw", "--ignore-unknown", file)).toEqual(["1 key stored"])
  const printed = await runAt(pd, "--json", "scan", "--prefix", "more/")
  expect(await importRaw(String(printed))).toEqual(["1 key stored"])
})

test("import writes large values in batches of a few megabytes, and names the lines that a store refuses", async () => {
  const large = (key: string, mib: number) => ({ key, value: "x".repeat(mib * 1024 * 1024) })
  expect(await importRaw(linesOf(large("large/1", 2), large("large/2", 1), large("large/3", 7)))).toMatch(
    /line 3: .*value size.*2 keys before it are stored$/
  )
  expect(await importRaw(linesOf(large("large/1", 2), large("large/3", 7)))).toEndWith("1 key before it is stored")
})

test("import stores the last line of a key, also if an earlier one has an expiry", async () => {
  await importRaw(linesOf({ key: "twice", value: "old", expires_at: inAnHour }, { key: "twice", value: "new" }))
  expect(await runAt(pd, "get", "twice")).toEqual(["new"])
})

test("import does not count expired keys as stored, and takes fractions of a second", async () => {
  const lines = linesOf(
    { key: "t/1", value: "", expires_at: 60 },
    { key: "t/2", value: "", expires_at: inAnHour + 0.5 }
  )
  expect(await importRaw(lines)).toEqual(["1 key stored, 1 left out: expires_at is in the past"])
  expect(await runAt(pd, "scan", "--prefix", "t/", "--keys-only")).toEqual(["t/2"])
  expect(await importRaw(linesOf({ key: "t/3", value: "", expires_at: -1 }))).toContain(
    "line 1: expires_at must be a number of seconds"
  )
})

test("export of a range that has only raw keys asks for --raw, instead of printing nothing", async () => {
  await runAt(pd, "put", "city/delft", "Delft")
  expect(await runAt(pd, "export", "--prefix", "city/")).toContain("add --raw")
  expect(await runAt(pd, "export", "--prefix", "village/")).toEqual([])
})

test("commands find out that a cluster has API V2, also without a status port", async () => {
  const { address } = await startClusterIn(scope, { apiVersion: "V2" })
  expect(await runAt(address, "put", "a", "1")).toEqual(["stored"])
  expect(await runAt(address, "export", "--raw")).toEqual([linesOf({ key: "a", value: "1" })])
})

test.each(["--date-order=dmy", "--header-line=2", "--null=NULL"])(
  "import refuses %s where it would do nothing",
  async (flag) => {
    const [name] = flag.split("=")
    expect(await runAt(pd, "import", file, flag)).toContain(`${name} needs --collection`)
    expect(await runAt(pd, "import", file, flag, "--collection=people")).toContain(`${name} is only for CSV`)
  }
)

test.each(["--raw", "--txn"])("import %s replaces a key only with --overwrite, and can be repeated", async (kind) => {
  const store = (lines: string, ...flags: ReadonlyArray<string>) => {
    writeFileSync(file, lines)
    return runAt(pd, "import", kind, file, ...flags)
  }
  const stored = () => runAt(pd, "export", kind, "--prefix", "kept/")
  const [old, changed, added] = [
    linesOf({ key: "kept/a", value: "1" }),
    linesOf({ key: "kept/a", value: "2" }),
    linesOf({ key: "kept/b", value: "3" })
  ]
  expect([await store(old), await store(old)]).toEqual([["1 key stored"], ["1 key stored"]])
  expect(await store(`${added}\n${changed}`)).toContain("kept/a has another value. To replace it, add --overwrite")
  expect(await stored()).toEqual([old])
  await store(`${added}\n${changed}`, "--overwrite")
  expect(await stored()).toEqual([`${changed}\n${added}`])
})
