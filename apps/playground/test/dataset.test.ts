/** The data sets of the playground. */
import { expect, test } from "bun:test"
import { Effect, FileSystem } from "effect"
import { loadDataSet } from "../src/dataset.ts"
import { Pairs } from "../src/Pairs.ts"

test("pairs are returned as they were added, beyond the first buffer too", () => {
  const pairs = new Pairs()
  const valueOf = (i: number) => `${"é".repeat(i % 400)}${i}`
  for (let i = 0; i < 4_000; i++) pairs.add(`key ${i}`, valueOf(i))
  expect(pairs.length).toBe(4_000)
  const texts = pairs.slice(0, 5_000).map(({ key, value }) => [String(Buffer.from(key)), String(Buffer.from(value))])
  expect(texts).toEqual(Array.from({ length: 4_000 }, (_, i) => [`key ${i}`, valueOf(i)]))
  expect(pairs.bytes).toBe(texts.reduce((sum, [key, value]) => sum + Buffer.byteLength(`${key}${value}`), 0))
})

test("batches are bounded by count and by bytes, and a larger pair is alone", () => {
  const pairs = new Pairs()
  expect(pairs.batches(3, 10)).toEqual([])
  for (const bytes of [1, 1, 1, 1, 7, 30, 4, 4, 4]) pairs.add("k", "v".repeat(bytes))
  expect(pairs.batches(3, 10).join(" ")).toBe("0,3 3,5 5,6 6,8 8,9")
})

const loaded = async (content: string | Uint8Array, encoding = "utf-8") => {
  const files = FileSystem.layerNoop({ readFile: () => Effect.succeed(Buffer.from(content)) })
  const read = Effect.match(loadDataSet("a.tsv", encoding), {
    onFailure: ({ message }) => message,
    onSuccess: ({ notes = [], pairs }) => [
      ...pairs.slice(0, pairs.length).map(({ key, value }) => `${Buffer.from(key)}=${Buffer.from(value)}`),
      ...notes
    ]
  })
  return Effect.runPromise(Effect.provide(read, files))
}
const emptyValue = (line: number) => `rows without a value are loaded with an empty one, as in line ${line}`
const keptQuotes = "quotes are kept as a part of the value, as in line 1"

test.each([
  ["CRLF and blank lines", "a\t1\r\n\r\n  \r\n\t\t\r\nb\t2\r\n", ["a=1", "b=2"]],
  ["CR", "a\t1\rb\t2\r", ["a=1", "b=2"]],
  [
    "spaces, tabs and empty values",
    " a\t 1\t2 \nb\t",
    [
      " a= 1\t2 ",
      "b=",
      "tabs after the first one are a part of the value, as in line 1",
      emptyValue(2),
      "spaces around a key are a part of it, as in line 1"
    ]
  ],
  ["a key twice", "a\t1\na\t2", ["a=2", "1 of 2 rows are replaced by a later one with the same key"]],
  ["a spreadsheet's quotes", 'a\t"{""n"":1}"\nb\t"x,y"\nc\t5"', ['a={"n":1}', "b=x,y", 'c=5"']],
  ["all fields in quotes", '"a"\t"1"\n\n"b"\t""', ["a=1", "b=", emptyValue(3)]],
  ["a line break in quotes", 'a\t"1\r\n2"\r\nb\t3', ["a=1\n2", "b=3"]],
  ["JSON strings", 'a\t"x"\nb\t""\nc\t"say \\"y\\""', ['a="x"', 'b=""', 'c="say \\"y\\""', keptQuotes]],
  ["quotes that belong to two rows", 'a\t"5\nb\t6"', ['a="5', 'b=6"', keptQuotes]]
])("a file with %s", async (_, content, expected) => {
  expect(await loaded(content)).toEqual(expected)
})

test.each([
  ["line 2: the text is not UTF-8; name the file's encoding with --encoding", Buffer.from("a\t1\nMüller\t2", "latin1")],
  ['line 3: expected key, a tab and a value; only a tab separates them, not ";"', "a\t1\r\n\r\nb;2"],
  ["line 1: expected key, a tab and a value; the key is empty", "\t1"],
  ["line 3: the key has 9000 bytes, and the limit is 8192", `a\t"1\n2"\n${"k".repeat(9_000)}\t1`]
])("a file is refused: %s", async (problem, content) => {
  expect(await loaded(content)).toStartWith(`a.tsv: ${problem}`)
})

test("a file is read in the encoding that is named", async () => {
  expect(await loaded(Buffer.from("\ufeffü\t1\r\nö\t2", "utf16le"), "utf-16le")).toEqual(["ü=1", "ö=2"])
})
