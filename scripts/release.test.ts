import { expect, test } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { nextRelease, withRelease } from "./changelog.ts"

const root = join(import.meta.dir, "..")

const changelog = (notes: string, released = ""): string => `# Changelog\n\n## Unreleased\n\n${notes}\n${released}`

test.each([
  ["1.4.2", "- Fixed: a crash", "1.4.3"],
  ["1.4.2", "- Fixed: a crash\n- `watch`", "1.5.0"],
  ["1.4.2", "- `watch`\n- Breaking: `get` is gone", "2.0.0"],
  ["0.4.2", "- `watch`", "0.4.3"],
  ["0.4.2", "- Breaking: `get` is gone", "0.5.0"]
])("after %s, %j is released as %s", (last, notes, version) => {
  const released = `\n## ${last} (2026-12-01)\n\n- Breaking: older\n`
  expect(nextRelease(changelog(notes, released), "0.1.0")).toEqual({ version, notes })
})

test("the first release has the version of package.json, and its changes stay in the changelog", () => {
  const before = changelog("- all")
  expect(nextRelease(before, "0.1.0")).toEqual({ version: "0.1.0", notes: "- all" })
  const after = withRelease(before, "0.1.0", "2026-12-24")
  expect(after).toBe("# Changelog\n\n## Unreleased\n\n## 0.1.0 (2026-12-24)\n\n- all\n")
  expect(() => nextRelease(after, "0.1.0")).toThrow("nothing to release")
})

test("a higher version in package.json is the next one", () => {
  expect(nextRelease(changelog("- `watch`", "\n## 0.4.0 (2026-12-28)\n"), "0.5.0").version).toBe("0.5.0")
})

test("the heading of the unreleased changes can name the planned version", () => {
  const before = "# Changelog\n\n## Unreleased (0.5.0)\n\n- all\n"
  expect(nextRelease(before, "0.5.0")).toEqual({ version: "0.5.0", notes: "- all" })
  expect(withRelease(before, "0.5.0", "2026-12-24")).toBe(
    "# Changelog\n\n## Unreleased\n\n## 0.5.0 (2026-12-24)\n\n- all\n"
  )
})

test("all workspaces have the version of the root", () => {
  const read = (name: string) => readFileSync(join(root, name), "utf8")
  const versions = Array.from(read("bun.lock").matchAll(/^ {6}"version": "(.*)",$/gm), ([, version]) => version)
  expect(new Set(versions)).toEqual(new Set([JSON.parse(read("package.json")).version]))
})

test("0.10 comes after 0.9", () => {
  expect(nextRelease(changelog("- `sql`", "\n## 0.9.0 (2027-01-02)\n"), "0.10.0").version).toBe("0.10.0")
  expect(nextRelease(changelog("- `sql`", "\n## 0.10.0 (2027-01-03)\n"), "0.9.0").version).toBe("0.10.1")
})
