/** The README's example, in the process of the test. mainReadme.system.test.ts runs it as a program, also on a cluster. */
import { expect, spyOn, test } from "bun:test"
import { readFileSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { format } from "node:util"
import { makeWorkplace } from "@reefkv/node/testing"

test("the README's example prints what its comments say", async () => {
  const readme = readFileSync(join(import.meta.dir, "../../../README.md"), "utf8")
  const [, example] = /^```ts\n(.*?)^```$/ms.exec(readme)
  await using workplace = makeWorkplace()
  const program = example
    .replace(/(?<= from )"(.+)"/g, (_, name) => JSON.stringify(Bun.resolveSync(name, import.meta.dir)))
    .replace(/(?<= open\()"(.+?)"/, (_, name) => JSON.stringify(join(workplace.directory, name)))
  const file = join(workplace.directory, "example.ts")
  writeFileSync(file, program)
  using log = spyOn(console, "log").mockImplementation(() => {})
  await import(file)
  expect(log.mock.calls.map((values) => format(...values))).toEqual(example.match(/(?<=^\/\/ → ).*/gm))
})
