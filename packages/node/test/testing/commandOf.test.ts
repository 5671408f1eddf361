import { expect, onTestFinished, test } from "bun:test"
import { symlinkSync } from "node:fs"
import { join } from "node:path"
import { commandOf } from "../../src/testing/commandOf.ts"
import { makeWorkplace } from "../../src/testing/TestCluster.ts"

test("the executable replaces today's program, also behind a link, but never that of another release", async () => {
  const before = process.env["TEST_EXECUTABLE"]
  onTestFinished(() => {
    if (before === undefined) delete process.env["TEST_EXECUTABLE"]
    else process.env["TEST_EXECUTABLE"] = before
  })
  process.env["TEST_EXECUTABLE"] = "built"
  await using workplace = makeWorkplace()
  const root = join(import.meta.dir, "../../../..")
  const [linked, release] = ["linked", "release"].map((name) => join(workplace.directory, name))
  const storeOf = (checkout: string) => join(checkout, "apps/store/src/main.ts")
  symlinkSync(root, linked, "junction")
  await Bun.write(storeOf(release), "")
  expect(commandOf(storeOf(root))).toEqual(["built", "store"])
  expect(commandOf(storeOf(linked))).toEqual(["built", "store"])
  expect(commandOf(storeOf(release))).toEqual([process.execPath, storeOf(release)])
})
