/** The manual as the tarball has it. package.system.test.ts checks its links again in the built package. */
import { afterAll, expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { writeManual } from "../../../packages/reefkv/scripts/manual.ts"
import { deadLinks } from "../../../scripts/deadLinks.ts"

const folder = mkdtempSync(join(tmpdir(), "reefkv-manual-"))
afterAll(() => rmSync(folder, { recursive: true }))
writeManual(folder)
const pages = ["llms.txt", ...new Bun.Glob("**/*.md").scanSync(folder)]
const read = (page: string): string => readFileSync(join(folder, page), "utf8")

test("no link of any form is dead", () => {
  expect(deadLinks(folder, pages)).toEqual([])
  writeFileSync(join(folder, "dead.txt"), '[a](a.md) [b][b] <img src="c.png">\n\n[b]: b.md\n')
  expect(deadLinks(folder, ["dead.txt"])).toHaveLength(3)
})

test("the pages for users keep all their links, and other pages name the source files", () => {
  const forUsers = pages.filter((page) => /^(llms|README|docs\/(README|guide|reference))/.test(page))
  expect(forUsers).toContain("docs/guide/kubernetes.md")
  expect(forUsers.filter((page) => read(page).includes("` in the repository)"))).toEqual([])
  expect(read("docs/internals/split.md")).toContain("/command/split.ts` in the repository)")
})

test("each picture is shown on a page", () => {
  const pictures = [...new Bun.Glob("*").scanSync(join(folder, "docs/pictures"))]
  expect(pictures).toContain("speed-ratios.svg")
  expect(pictures.filter((name) => !pages.some((page) => read(page).includes(`pictures/${name})`)))).toEqual([])
})
