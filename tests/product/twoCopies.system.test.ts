import { expect, test } from "bun:test"
import { join } from "node:path"
import { sampleOf } from "../../scripts/sample.ts"

test.each(
  sampleOf(
    [
      "twoCopies.cases.ts",
      "betterAuth/adapter.test.ts",
      "keyValueAdapters/drivers.test.ts",
      "kvConnect/kvConnect.test.ts"
    ],
    (_, at) => at === 0
  )
)(
  "%s passes on a database from another copy of the package",
  (file) => {
    const [preload, tests] = ["twoCopies.ts", file].map((name) => join(import.meta.dir, name))
    const { exitCode, stderr } = Bun.spawnSync([
      process.execPath,
      "test",
      "--timeout=60000",
      `--preload=${preload}`,
      tests
    ])
    expect(stderr.toString()).toMatch(/ [1-9]\d* pass\n 0 fail\n/)
    expect(exitCode).toBe(0)
  },
  120_000
)
