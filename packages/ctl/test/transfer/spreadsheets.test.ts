/** Whole files with titles and formatted dates. */
import { expect, test } from "bun:test"
import { people } from "./definitions.ts"
import { definition, openFiles } from "./files.ts"

const csv = { format: "csv", definition, overwrite: true } as const
const table = "ID;Name;Joined\n1;Zoë;4 Mar 2026\n"

test.each([
  ["empty cells", `Members;;\n;;\n${table}`, 3],
  ["other delimiters", `Members, all\tof them\n${table}`, 2],
  ["an unclosed quote", `"Members\n${table}`, 2],
  ["two lines in a cell", `"Members\nin March";;\n${table}`, 3],
  ["the name of a field", `Name;;\nNote;draft;\n${table}`, 3],
  ["a byte order mark and sep=", `\ufeffsep=~\r\nMembers\r\n${table.replaceAll(";", "~")}`, 3],
  ["CR", `Members\n\n${table}`.replaceAll("\n", "\r"), 3],
  ["UTF-16", Buffer.from(`\ufeffMembers\r\n\r\n${table.replaceAll(";", "\t")}`, "utf16le"), 3, "utf-16le"],
  ["19 lines", "Members\n".repeat(19) + table, 20]
])("a title with %s is skipped", async (_, file, headerLine, encoding = "utf-8") => {
  await using files = await openFiles()
  for (const chunkBytes of [1, 4_096]) {
    for (const ignoreUnknown of [false, true]) {
      const found: Array<number> = []
      const options = { ...csv, encoding, ignoreUnknown, onTitle: (line: number) => found.push(line) }
      expect(await files.imported("people", file, options, chunkBytes)).toBe(1)
      expect(found).toEqual([headerLine])
      expect(await files.db.in(people).list().values()).toEqual([
        { id: 1, name: "Zoë", joined: new Date("2026-03-04") }
      ])
    }
    expect(await files.imported("people", file, { ...csv, encoding, headerLine }, chunkBytes)).toBe(1)
    expect(await files.db.in(people).get(1)).toEqual({ id: 1, name: "Zoë", joined: new Date("2026-03-04") })
  }
})

test("only a header among the first twenty lines is found", async () => {
  await using files = await openFiles()
  const late = "Members\n".repeat(20) + table
  for (const file of [late, "nr,nmae\n1,name\n", "id,name,x\nid,name,zip\n"]) {
    expect(await files.imported("people", file, csv)).toStartWith("0 stored; line 1: the column")
  }
  expect(await files.imported("people", late, { ...csv, headerLine: 21 })).toBe(1)
  const plain = { format: "csv", keyFields: ["id"], types: new Map([["name", "string"]]) } as const
  expect(await files.imported("people", "Members\nid,name\n2,a", plain)).toBe(1)
})

test.each([
  ["two headers", "Members\nid,name\n1,a\nid,zip\n", "line 2 and line 4 can both be the header"],
  ["a sorted header", "1,a;b,\n2,c,\nid,name,zip\n3,d,\n", "line 1: this may be a row, but the header is in line 3"],
  ["a bad row above the header", "Members\nx,a\nid,name\n3,d\n", "line 2: this may be a row"],
  ["a header inside a cell", '1,"a\nid,name\n2,b"\n', "line 1: this may be a row"],
  ["a misspelled header below a title", "Members\nid,name,zpi\n1,a,b\n", "Add --header-line 2."]
])("no line is skipped in a file with %s", async (_, file, problem) => {
  await using files = await openFiles()
  const result = await files.imported("people", file, csv)
  expect(result).toStartWith("0 stored; ")
  expect(result).toContain(problem)
})

test("an import that has skipped a title continues at the line that its error names", async () => {
  await using files = await openFiles()
  const file = `Members\n\n${table}2;Bob;5.3.2026\n`
  expect(await files.imported("people", file, csv)).toStartWith('1 stored; line 5: column "joined"')
  expect(await files.imported("people", file, { ...csv, dateOrder: "dmy", fromLine: 5 })).toBe(1)
})

test("a wrong --header-line is refused with the right one", async () => {
  await using files = await openFiles()
  for (const headerLine of [1, 3, 4, 99]) {
    expect(await files.imported("people", `Members\n${table}`, { ...csv, headerLine })).toContain(
      "Use --header-line 2."
    )
  }
})

test("errors and --from-line count the lines of the title", async () => {
  await using files = await openFiles()
  const file = `sep=;\nMembers\n${table}2;Bob;5.3.2026\n`
  const options = { ...csv, headerLine: 3, overwrite: false }
  expect(await files.imported("people", file, options)).toStartWith('1 stored; line 5: column "joined"')
  expect(await files.imported("people", file, { ...options, dateOrder: "dmy", fromLine: 5 })).toBe(1)
  expect(await files.imported("people", "a\nb\nid,name;zip\n", options)).toMatch(/line 3: .*ambiguous/)
})

test("text that looks like a date stays text, and $expires is a date", async () => {
  await using files = await openFiles()
  const file = "id,name,zip,$expires\n1,4 Mar 2026,4/3/2026,\n2,b,,31/1/2000"
  expect(await files.imported("people", file, { ...csv, dateOrder: "dmy" })).toBe(1)
  expect(await files.db.in(people).get(1)).toEqual({ id: 1, name: "4 Mar 2026", zip: "4/3/2026" })
})

test("the rows after a long start are read too", async () => {
  await using files = await openFiles()
  const file = `${"x".repeat(1_023)}\n`.repeat(1_200) + table
  expect(await files.imported("people", file, { ...csv, headerLine: 1_201 }, 65_536)).toBe(1)
})
