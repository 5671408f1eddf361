import { expect, test } from "bun:test"
import { filesOf, root, testFiles, tierOf } from "./tiers.ts"

test("every test file of the project is in a tier", () => {
  const everywhere = [...new Bun.Glob("{packages,apps,bench,tests,examples,scripts}/**/*.test.*").scanSync(root)]
  expect(testFiles()).toEqual(everywhere.filter((file) => !file.includes("node_modules")).sort())
  expect([...filesOf("quick"), ...filesOf("system"), ...filesOf("hunt")].sort()).toEqual(testFiles())
})

test("a new file is quick unless its name says otherwise", () => {
  expect(tierOf("packages/core/test/new.test.ts")).toBe("quick")
  expect(tierOf("packages/core/test/deep/new.system.test.ts")).toBe("system")
  expect(tierOf("packages/core/test/deep/new.hunt.test.ts")).toBe("hunt")
  expect(tierOf("packages/core/test/system/hunt.test.ts")).toBe("quick")
})
