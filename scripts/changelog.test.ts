import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { root } from "./tiers.ts"

const screen = { lines: 40, columns: 120 }

const read = (path: string): string => readFileSync(join(root, path), "utf8")

test("each release's part of the changelog fits on one screen", () => {
  const releases = read("CHANGELOG.md").split(/^## /m).slice(1)
  expect(releases).not.toBeEmpty()
  for (const release of releases) {
    const lines = release.trim().split("\n")
    const height = lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / screen.columns)), 0)
    expect(height, lines[0]).toBeLessThanOrEqual(screen.lines)
  }
})
