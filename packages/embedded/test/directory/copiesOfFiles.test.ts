/** A restore that must copy its files to another file system reads them back before it deletes the originals. */
import { expect, spyOn, test } from "bun:test"
import * as fs from "node:fs"
import { join } from "node:path"
import { runScoped } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { openStage } from "../../src/directory/staging.ts"
import { expectRefusal, scratch } from "../scratch.ts"

test.each([
  ["a changed last byte", (copy: Buffer) => copy.fill(0, copy.length - 1)],
  ["a missing end", (copy: Buffer) => copy.subarray(0, 2 ** 20)]
])("a copy with %s is deleted, and the next restore copies the file again", async (_, damage) => {
  using files = scratch()
  const content = Buffer.alloc(2 ** 20 + 5, 1)
  const copy = join(files.target, "store", "data.db")
  fs.mkdirSync(join(files.target, "store"), { recursive: true })
  const { renameSync } = fs
  using _renames = spyOn(fs, "renameSync").mockImplementation((from, to) => {
    if (to === copy) throw Object.assign(new Error("cross-device link"), { code: "EXDEV" })
    renameSync(from, to)
  })
  const stage = openStage(files.target, () => {})
  {
    using _copies = spyOn(fs, "copyFileSync").mockImplementation((from, to) =>
      fs.writeFileSync(to, damage(fs.readFileSync(from)))
    )
    const restore = Effect.flatMap(stage, ({ path, publish }) => {
      fs.mkdirSync(join(path, "store"))
      fs.writeFileSync(join(path, "store", "data.db"), content)
      return publish
    })
    await expectRefusal(Effect.scoped(restore), "differs from")
  }
  expect(fs.existsSync(copy)).toBe(false)
  await runScoped(stage)
  expect(fs.readFileSync(copy).equals(content)).toBe(true)
})
