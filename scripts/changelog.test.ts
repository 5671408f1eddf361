import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { isBreak } from "./changelog.ts"
import { root } from "./tiers.ts"

const screen = { lines: 40, columns: 120 }

const read = (path: string): string => readFileSync(join(root, path), "utf8")

test("each break has one entry of at most two rows on the screen", () => {
  const breaks = read("CHANGELOG.md").replace(/\n +/g, " ").split("\n").filter(isBreak)
  expect(breaks.filter((line) => line.length > 2 * screen.columns)).toEqual([])
})

// No break may be left out for lack of space.
test("apart from its breaks, each release's part of the changelog fits on one screen", () => {
  const releases = read("CHANGELOG.md").split(/^## /m).slice(1)
  expect(releases).not.toBeEmpty()
  for (const release of releases) {
    const lines = release
      .trim()
      .split("\n")
      .filter((line) => !isBreak(line))
    const height = lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / screen.columns)), 0)
    expect(height, lines[0]).toBeLessThanOrEqual(screen.lines)
  }
})
