/**
 * Tests are not type-checked, but some assert with a directive that the compiler refuses a line. This test asks the compiler
 * about those lines alone. The files `*.types.ts` must compile as a whole.
 */
import { expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { root, testFiles } from "./tiers.ts"

const directive = ["@ts", "expect", "error"].join("-")

test("the compiler refuses every line that a test expects it to refuse, and accepts the rest of the tests of types", () => {
  const folder = mkdtempSync(join(root, "node_modules/.type-errors-"))
  try {
    writeFileSync(join(folder, "accepted.ts"), `// ${directive}\nexport const one = 1\n`)
    const tests = testFiles().filter((file) => readFileSync(join(root, file), "utf8").includes(directive))
    const typed = [...new Bun.Glob("tests/product/*.types.ts").scanSync(root)]
    const files = ["accepted.ts", ...[...tests, ...typed].map((file) => join(root, file))]
    const config = { extends: join(root, "tsconfig.json"), compilerOptions: { incremental: false }, include: [], files }
    writeFileSync(join(folder, "tsconfig.json"), JSON.stringify(config))
    const { stdout } = Bun.spawnSync([process.execPath, "x", "tsc", "-p", folder], { cwd: root })
    // TS2578: the directive is unused, because its line has no error.
    expect(stdout.toString().match(/^.*error TS2578/gm)).toEqual([expect.stringContaining("accepted.ts")])
    expect(typed).not.toEqual([])
    expect(stdout.toString().match(/^\S*\.types\.ts\(.*/gm)).toBeNull()
  } finally {
    rmSync(folder, { recursive: true })
  }
})
