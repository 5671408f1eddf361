/** The functions and classes that docs/internals/put.md names, and the calls between them, are those of the code. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"

const read = (path: string): string => readFileSync(join(import.meta.dir, "../docs/internals", path), "utf8")
const walk = read("put.md")
const paths = new Map(Array.from(walk.matchAll(/^\[(\w+)\]: (.*)$/gm), ([, label, path = ""]) => [label, path]))
const sourceOf = (label: string | undefined): string => read(paths.get(label) ?? `the undefined link ${label}`)

test("each name is defined in its linked file", () => {
  const links = [...walk.matchAll(/\[`(\w+)`\]\[(\w+)\]/g)]
  expect(links).not.toBeEmpty()
  for (const [, name, label] of links) {
    expect(sourceOf(label), name).toMatch(new RegExp(`^(export )?(const|class|function\\*) ${name}\\b`, "m"))
  }
})

test.each([
  ["1. The table", "packages/database/src/database/makeDatabase.ts"],
  ["2. The transaction", "packages/client/src/clients/makeTxnClient.ts"],
  ["3. The command", "packages/storage/src/Storage.ts"],
  ["4. The log and the engine", "packages/core/src/raftstore/loop/storeLoop.ts"]
])("the file of the outer step calls each step of %s", (title, outermost) => {
  const section = walk.split(/^## /m).find((text) => text.startsWith(title)) ?? ""
  const steps = [...section.matchAll(/^( *)- \[`(\w+)`\]\[(\w+)\]/gm)]
  expect(steps).not.toBeEmpty()
  const callers = [read(`../../${outermost}`)]
  for (const [, indent = "", name, label] of steps) {
    const depth = indent.length / 2
    expect(callers[depth], name).toMatch(new RegExp(`\\b${name}[(<]`))
    callers[depth + 1] = sourceOf(label)
  }
})

test("putOne takes its three steps in the order of the page", () => {
  const calls = /validateAndEncode\(.*writer\.write\(.*storeRow\(.*putValue\(.*putRow\(/s
  expect(sourceOf("one")).toMatch(calls)
  expect(sourceOf("writer")).toMatch(/^ {2}write<.*this\.transact\(.*access\.inOrder\(.*private transact</ms)
  expect(sourceOf("row")).toContain("writeRow(")
  expect(sourceOf("write")).toMatch(/new RowEdit\(.*claimEntries\(.*edit\.writeTo\(/s)
})
