/** `ctl export --collection` and `ctl import --collection` as processes, on a directory and on a cluster. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { commandOf } from "@reefkv/node/testing"
import { huntTest } from "../../../../scripts/sample.ts"
import { definition } from "./files.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-files-"))
afterAll(() => rmSync(root, { recursive: true }))

const main = join(import.meta.dir, "../../../reefkv/src/cli/reefkv.ts")
const reefkv = commandOf(main)
const run = async (args: ReadonlyArray<string>, input = "") => {
  const child = Bun.spawn([...reefkv, ...args], { cwd: root, stdin: Buffer.from(input), stderr: "pipe" })
  const [out, err, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited])
  return `${code} ${out}${err}`.trim()
}
const people = (...args: ReadonlyArray<string>) => ["ctl", "--data", "app.db", ...args, "--collection", "people"]

test("an import names the bad line and continues there, and an export replaces a file only when it is whole", async () => {
  writeFileSync(join(root, "in.csv"), "id,name\n1,Ada\n\u001b[2J,Bob\n")
  expect(await run(people("import", "in.csv", "--definition", definition))).toBe(
    '1 error: in.csv, line 3: column "id": "\\u001b[2J" is not a number. 1 row before line 3 is stored. Correct that, and continue with --from-line 3'
  )
  const rest = people("import", "-", "--format", "csv", "--definition", definition, "--from-line", "3")
  expect(await run(rest, "id,name\n1,Ada\n2,=Bob\n")).toBe("0 1 row stored")
  expect(await run(people("export", "out.csv", "--definition", definition))).toBe("0 2 rows written to out.csv")
  expect(await run(people("export", "out.csv", "--definition", "none.ts"))).toMatch(/^1 .*no such file/)
  expect(readFileSync(join(root, "out.csv"), "utf8")).toMatch(
    /^\ufeffid,name,\$version,"\$export .+"\n1,Ada,0,\n2,'=Bob,0,\n$/
  )
  expect(readdirSync(root).sort()).toEqual(["app.db", "in.csv", "out.csv"])
})

huntTest("a spreadsheet on standard input is read with the flags that the errors name", async () => {
  const file = "Members, March\r\n\r\nid;name;joined\r\n8;Eve;4 Mar 2026\r\n9;Max;05.03.2026\r\n"
  const imported = (...flags: Array<string>) =>
    run(people("import", "-", "--format", "csv", "--definition", definition, ...flags), file)
  expect(await imported("--header-line=3")).toMatch(/^1 .*line 5: .*--date-order dmy.*--from-line 5$/)
  expect(await imported("--header-line=3", "--date-order=dmy", "--from-line=5")).toBe("0 1 row stored")
})

huntTest("a title is skipped with a note, and --null says what NULL means", async () => {
  const args = people("import", "-", "--format", "csv", "--definition", definition, "--null", "NULL")
  expect(await run(args, "Members\nid,name,note\n11,Kim,NULL\n")).toBe(
    "0 1 row stored\nnote: the header is in line 2, and the title above it was skipped"
  )
})

huntTest("an import of a JSON array names the bad row, and continues there", async () => {
  const args = people("import", "-", "--definition", definition)
  const file = '[{"id":12,"name":"Lea"},{"id":13,"name":"Jon","x":1}]'
  expect(await run(args, file)).toMatch(/^1 .*, row 2: .*1 row before row 2 is stored.*--from-row 2$/)
  expect(await run([...args, "--from-row=2", "--ignore-unknown"], file)).toBe("0 1 row stored")
})

test("flags that would do nothing are refused", async () => {
  expect(await run(people("export", "--prefix", "a"))).toBe("2 error: --prefix cannot be used with --collection")
  expect(await run(["ctl", "--data", "app.db", "import", "x", "--from-line", "2"])).toBe(
    "2 error: --from-line needs --collection"
  )
})

test("rows go into a cluster and come out unchanged", async () => {
  const shape =
    '"shape":{"adding":[],"migrations":0,"fresh":[],"changes":0,"version":1,"key":["number"],"unique":["n"],"index":[]}'
  const line = `{"$row":"numbers","key":[1],"value":{"n":{"$bigint":"5"}},"version":0,${shape}}\n`
  writeFileSync(join(root, "numbers.jsonl"), line)
  const ctl = reefkv.map((word) => `'${word}'`).join(" ")
  const script = `${ctl} ctl import numbers.jsonl --collection numbers && ${ctl} ctl export --collection numbers > back.jsonl`
  expect(await run(["start", "--stores", "1", "--", "sh", "-c", script])).toMatch(/^0 .*1 row stored/s)
  expect(readFileSync(join(root, "back.jsonl"), "utf8")).toBe(line)
})

test("a date that fits only the other order warns of the rows that this run or an earlier one has stored", async () => {
  const imported = (rows: string, ...flags: Array<string>) =>
    run(people("import", "-", "--format", "csv", "--definition", definition, ...flags), `id,name,joined\n${rows}`)
  const [either, american] = ["21,Ida,03/12/2026\n", "22,Tom,03/13/2026\n"]
  const advice = /^1 .*before line 3 may have day and month swapped.*--date-order mdy --overwrite/
  expect(await imported(american, "--date-order=dmy")).toEndWith("It fits --date-order mdy. No row was stored")
  expect(await imported(either + american, "--date-order=dmy")).toMatch(advice)
  expect(await imported(either + american, "--date-order=dmy", "--from-line=3")).toMatch(advice)
  expect(await imported(either + american, "--date-order=mdy", "--overwrite")).toBe("0 2 rows stored")
})
