/** The manual stays short enough to be read. It is all Markdown of the repository, except the generated reference. */
import { expect, test } from "bun:test"
import { existsSync, readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "./tiers.ts"

const wordsMax = 62_000
const screen = { lines: 40, columns: 120 }

const read = (path: string): string => readFileSync(join(root, path), "utf8")

test(`the manual has fewer than ${wordsMax} words, as wc -w counts them`, async () => {
  const listed = await Bun.$`git ls-files --cached --others --exclude-standard "*.md" ":!docs/reference"`
    .cwd(root)
    .text()
  const pages = listed
    .trim()
    .split("\n")
    .filter((path) => existsSync(join(root, path)))
  expect(pages).toContain("docs/guide/use.md")
  expect(pages.flatMap((path) => read(path).match(/\S+/g) ?? []).length).toBeLessThan(wordsMax)
})

test("each release's part of the changelog fits on one screen", () => {
  const releases = read("CHANGELOG.md").split(/^## /m).slice(1)
  expect(releases).not.toBeEmpty()
  for (const release of releases) {
    const lines = release.trim().split("\n")
    const height = lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / screen.columns)), 0)
    expect(height, lines[0]).toBeLessThanOrEqual(screen.lines)
  }
})
