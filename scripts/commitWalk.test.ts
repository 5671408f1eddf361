/** The functions and types that docs/internals/commit.md names are defined in the files that it links to. */
import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"

const read = (path: string): string => readFileSync(join(import.meta.dir, "../docs/internals", path), "utf8")
const walk = read("commit.md")
const paths = new Map(Array.from(walk.matchAll(/^\[(\w+)\]: (.*)$/gm), ([, label, path]) => [label, path]))

test("each name is defined in its linked file", () => {
  const links = [...walk.matchAll(/\[`(\w+)`\]\[(\w+)\]/g)]
  expect(links).not.toBeEmpty()
  for (const [, name, label] of links) {
    expect(read(paths.get(label)), name).toMatch(new RegExp(`^(export )?(const|class|interface) ${name}\\b`, "m"))
  }
})
