/** The upgrade uses the digests and journal marks that a release has stored. make.ts wrote the files. */
import { expect, test } from "bun:test"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { open } from "@reefkv/embedded"
import { directoryBytes } from "@reefkv/node/testing"
import { archivesOf, hasDigests, unpack } from "./archives.ts"
import { loseRow, mismatchesIn } from "./mismatches.ts"

const embedded = [...archivesOf("embedded"), ...archivesOf("aged")].filter(hasDigests)
const ending = (end: string) => embedded.filter((archive) => archive.endsWith(end))

test.each([
  ...embedded.map((archive) => [archive, "store/store"]),
  ...archivesOf("cluster-sqlite")
    .filter(hasDigests)
    .map((archive) => [archive, "store-1"])
])("the digests of %s match its rows", async (archive, store) => {
  using files = await unpack(archive)
  expect(await mismatchesIn(join(files.directory, store))).toEqual([])
})

test.each(ending("closed"))("the digests of %s show a row that was lost before the upgrade", async (archive) => {
  using files = await unpack(archive)
  const store = join(files.directory, "store/store")
  loseRow(join(store, "data.db"))
  expect(await mismatchesIn(store)).toHaveLength(1)
})

test.each(ending("killed"))("a copy of %s without its journals is refused, and no byte changes", async (archive) => {
  using files = await unpack(archive)
  const directory = join(files.directory, "store")
  for (const name of new Bun.Glob("store/*.journal?").scanSync(directory)) rmSync(join(directory, name))
  const before = directoryBytes(directory)
  expect(await open(directory).catch((error) => error)).toMatchObject({
    reason: "refused",
    message: expect.stringMatching(/journal\d is missing/)
  })
  expect(directoryBytes(directory)).toEqual(before)
})
