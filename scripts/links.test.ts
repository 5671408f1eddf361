/** Links between the documents of this repository lead to files, and to headings, that exist. Their code uses only offered entries. */
import { expect, test } from "bun:test"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { deadLinks } from "./deadLinks.ts"

const root = join(import.meta.dir, "..")

const listed = Bun.spawnSync(["git", "ls-files", "--cached", "--others", "--exclude-standard", "*.md"], { cwd: root })
const documents = listed.stdout
  .toString()
  .trim()
  .split("\n")
  .filter((path) => existsSync(join(root, path)))

test("no page of the manual imports a private package", () => {
  const privateImport = /(from|import\(?|require\() *["'](npm:)?@reefkv\//
  expect('import { x } from "@reefkv/core"').toMatch(privateImport)
  const pages = documents.filter((path) => /^(README|docs\/(?!internals\/)|packages\/reefkv\/)/.test(path))
  expect(pages.length).toBeGreaterThan(20)
  expect(pages.filter((path) => privateImport.test(readFileSync(join(root, path), "utf8")))).toEqual([])
})

test("no link between documents is dead", () => {
  expect(documents.length).toBeGreaterThan(20)
  expect(deadLinks(root, [...documents, "llms.txt"])).toEqual([])
})

test("the index of the manual has every guide", () => {
  const table = readFileSync(join(root, "docs/README.md"), "utf8").replaceAll("](", "](docs/")
  expect(documents.filter((path) => path.startsWith("docs/guide/") && !table.includes(`(${path}`))).toEqual([])
})
