/** An import reads its own export and those of other databases, and checks what it stores. */
import { describe, expect, test } from "bun:test"
import { collection, unchecked } from "../../../reefkv/src/index.ts"
import { foreign, offers, people, posts, revised, tickets, trimming } from "./definitions.ts"
import { definition, openFiles } from "./files.ts"

describe.each(["csv", "jsonl"] as const)("an export as %s", (format) => {
  const options = { format, definition, overwrite: true }

  test.each(Object.values(trimming))("is refused after an edit that $name does not allow", async (names) => {
    await using files = await openFiles()
    await files.db.in(names).put([1], { name: " ada " })
    const text = await files.exported(names.name, options)
    const edited = (name: string) => files.imported(names.name, text.replace("ada", name), options)
    expect(await edited("a")).toMatch(/^0 stored; line \d: name: /)
    expect(await edited("bob ")).toMatch(/^0 stored; line \d: name: the schema stores this text as "bob"/)
    expect(await edited("bob")).toBe(1)
    expect(await files.db.in(names).get(1)).toEqual({ name: "bob" })
  })

  test("keeps what transforms have made, although the schema refuses it as input", async () => {
    await using from = await openFiles()
    await using to = await openFiles()
    // An earlier release has accepted this schema, and stored its output.
    const stored = { name: "Tea", cents: 5000, until: new Date("2030-01-01"), hash: "hash(abc)" }
    await from.db.in(collection("offers", { key: [Number], value: unchecked() })).put([1], stored)
    const text = await from.exported("offers", options)
    expect(await to.imported("offers", text.replace("5000", "7000"), options)).toMatch(/^0 stored; line \d: cents: /)
    expect(await to.imported("offers", text.replace("Tea", "007"), options)).toBe(1)
    expect(await to.db.in(offers).get(1)).toEqual({
      name: "007",
      cents: 5000,
      until: new Date("2030-01-01"),
      hash: "hash(abc)"
    })
  })

  test("keeps a computed field, unless an edit has outdated it", async () => {
    await using from = await openFiles()
    await using to = await openFiles()
    await from.db.in(posts).put([1], { title: "green tea", likes: 777 })
    const text = await from.exported("posts", options)
    expect(await to.imported("posts", text.replace("green tea", ""), options)).toMatch(/^0 stored; line \d: title: /)
    expect(await to.imported("posts", text.replace("green tea", "rum"), options)).toMatch(/words: the row was edited/)
    expect(await to.imported("posts", text.replace("777", "8"), options)).toBe(1)
    expect(await to.db.in(posts).get(1)).toEqual({ title: "green tea", likes: 8, words: ["green", "tea"] })
  })

  test.each([1, 3])("keeps the id of a deleted row taken, from line %d", async (fromLine) => {
    await using from = await openFiles()
    await using to = await openFiles()
    for (const text of "abcd") await from.db.in(tickets).create({ text })
    await from.db.in(tickets).delete(4)
    const added = format === "csv" ? ",new," : '{"text":"new"}'
    await to.imported("tickets", (await from.exported("tickets", options)) + added, { ...options, fromLine })
    expect(await to.db.in(tickets).get(5)).toEqual({ id: 5, text: "new" })
  })
})

test("the last id moves without a definition too", async () => {
  await using from = await openFiles()
  await using to = await openFiles()
  for (const text of "ab") await from.db.in(tickets).create({ text })
  await from.db.in(tickets).delete(2)
  await to.imported("tickets", await from.exported("tickets"))
  expect((await to.db.in(tickets).create({ text: "c" })).id).toBe(3)
})

const csv = { format: "csv", definition, overwrite: true } as const

test("a row that is added to an export gets its transforms, and cannot set a computed field", async () => {
  await using files = await openFiles()
  await files.db.in(posts).put([1], { title: "tea", likes: 0 })
  const text = `${await files.exported("posts", csv)}2,old rum,0,,\n3,gin,0,[],\n`
  expect(await files.imported("posts", text, csv)).toMatch(/^2 stored; line 4: column "words": the schema has no/)
  expect((await files.db.in(posts).get(2))?.words).toEqual(["old", "rum"])
})

test("onWrite runs for new input, and not for an exported row", async () => {
  await using files = await openFiles()
  await files.imported("revised", "$key,revision,$version\n1,7,0\n2,7,", csv)
  expect(await files.db.in(revised).list().values()).toEqual([{ revision: 7 }, { revision: 1 }])
})

test.each([1, 6, 7, 10])("no row replaces the one that the import has given the id %d", async (id) => {
  await using files = await openFiles()
  const text = `id,text\n,a\n5,b\n,c\n,d\n9,e\n8,f\n,g\n${id},h`
  expect(await files.imported("tickets", text, csv)).toMatch(/^7 stored; line 9: an earlier row of the file had no id/)
  expect(await files.db.in(tickets).getBy("text", "h")).toBeUndefined()
})

test("the CSV of Postgres has t, f, bytea, and NULL beside an empty text", async () => {
  await using files = await openFiles()
  const text = 'id,note,ok,at,data\na,"",t,2024-01-02 03:04:05.678+00,\\x01ff\n"",,f,,\n'
  expect(
    await files.imported("foreign", text, { ...csv, keyFields: ["id"], types: new Map([["data", "bytes"]]) })
  ).toBe(2)
  expect(await files.db.in(foreign).list().toArray()).toStrictEqual([
    [[""], { note: null, ok: false }],
    [["a"], { note: "", ok: true, at: new Date("2024-01-02T03:04:05.678Z"), data: Uint8Array.of(1, 255) }]
  ])
})

test("in a file that has all cells in quotes, an empty one is missing", async () => {
  await using files = await openFiles()
  await files.imported("people", '"id","name","zip"\n"1","a",""', csv)
  expect(await files.db.in(people).get(1)).toStrictEqual({ id: 1, name: "a" })
})

test.each([1, 4_096])("a quote within a cell is text, and a lost one joins no rows; chunks of %d", async (bytes) => {
  await using files = await openFiles()
  const text = 'name,id,note\r\n5" disk,1,"é ""b"",\r\nc"\r\n"""x""",2,3" by 4"\r\nc,3,"open\r\nd,4,"e"\r\n'
  expect(await files.imported("people", text, csv, bytes)).toMatch(/^2 stored; line 5: a cell that begins with a quote/)
  expect(await files.db.in(people).list().values()).toEqual([
    { id: 1, name: '5" disk', note: 'é "b",\r\nc' },
    { id: 2, name: '"x"', note: '3" by 4"' }
  ])
})

test("the ids, long integers and dates of mongoexport get the schema's types", async () => {
  await using files = await openFiles()
  const $oid = "65a1b2c3d4e5f60718293a4b"
  const row = {
    _id: { $oid },
    note: { $oid },
    at: { $date: { $numberLong: "-5" } },
    big: { $numberLong: "9007199254740993" }
  }
  expect(await files.imported("foreign", JSON.stringify(row), { definition, keyFields: ["_id"] })).toBe(1)
  expect(await files.db.in(foreign).get($oid)).toEqual({ note: $oid, at: new Date(-5), big: 9007199254740993n })
})

test("an object with more than $oid is no id", async () => {
  await using files = await openFiles()
  const text = JSON.stringify({ id: "a", note: { $oid: "65a1", more: 1 } })
  expect(await files.imported("foreign", text, { definition, keyFields: ["id"] })).toMatch(/^0 stored; .*note/)
})

test("an exported row gains no empty text when an editor puts its cells in quotes", async () => {
  await using files = await openFiles()
  await files.imported("people", 'id,name,zip,$version\n1,"a","",0', csv)
  expect(await files.db.in(people).get(1)).toStrictEqual({ id: 1, name: "a" })
})

test("the highest imported id stays taken after its deletion and a further import", async () => {
  await using files = await openFiles()
  await files.imported("tickets", "id,text,$version\n7,a,0", csv)
  await files.db.in(tickets).delete(7)
  await files.imported("tickets", "id,text,$version\n2,c,0", csv)
  expect((await files.db.in(tickets).create({ text: "b" })).id).toBe(8)
})
