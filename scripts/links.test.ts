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

test("llms.txt, which is made from the index of the manual, lists every page", () => {
  const [, lists = ""] = readFileSync(join(root, "llms.txt"), "utf8").split(/^## (.*)/ms)
  // The decisions are listed as one folder, and the package lacks the contributor's guide.
  const pages = documents.filter((path) => /^docs\/(?!README|internals\/(decisions|contributing))/.test(path))
  expect(pages).toContain("docs/internals/split.md")
  expect(pages.filter((path) => !lists.includes(`(${path}`))).toEqual([])
})
