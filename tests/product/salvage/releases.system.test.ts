/** A salvage reads the directories of every release, also those of killed processes. */
import { expect, test } from "bun:test"
import { rmSync } from "node:fs"
import { join } from "node:path"
import { open } from "@reefkv/embedded"
import { directoryBytes } from "@reefkv/node/testing"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { sampleOf } from "../../../scripts/sample.ts"
import { archivesOf, hasDigests, hasTransactions, pairsIn, releases, unpack } from "../releases/archives.ts"
import { expectAged } from "../releases/expectAged.ts"
import { centurySeconds, rawPairs, txnPairs } from "../releases/sample.ts"
import { salvage } from "./support.ts"

const oldestAndNewest = (archives: ReadonlyArray<string>) => {
  const commits = Object.values(releases).filter((commit) => archives.some((name) => name.startsWith(commit)))
  return sampleOf(archives, (name) => name.startsWith(commits[0]) || name.startsWith(commits.at(-1)))
}

/** What a salvage cannot verify, because the file has no digests. */
const withoutDigests = (archive: string): ReadonlyArray<string> => {
  if (hasDigests(archive) || archive.includes("rocksdb")) return []
  return ["all raw keys", ...(hasTransactions(archive) ? ["all collections and transactional keys"] : [])]
}
const expectWhole = ({ unverified = [], ...report }, archive: string): void => {
  expect(report).toEqual({ losses: [], notes: [] })
  expect(unverified.map(({ what }) => what)).toEqual(withoutDigests(archive))
}

test.each(oldestAndNewest(archivesOf("embedded")))("a salvage of %s has all keys and TTLs", async (archive) => {
  using files = await unpack(archive)
  const [source, target] = [join(files.directory, "store"), join(files.directory, "saved")]
  const before = directoryBytes(source)
  expectWhole(await salvage(source, target), archive)
  expect(directoryBytes(source)).toEqual(before)
  await using kv = await open(target)
  expect(await pairsIn(kv)).toEqual(rawPairs)
  expect(await pairsIn(kv.snapshot())).toEqual(hasTransactions(archive) ? txnPairs : [])
  expect(await kv.getTtl("century")).toBeWithin(centurySeconds / 2, centurySeconds * 1.01)
})

test("a salvage reports that a database of release 0.1 has lost its store for transactions", async () => {
  using files = await unpack("306224a8/embedded-closed")
  const [source, target] = [join(files.directory, "store"), join(files.directory, "saved")]
  await (await open(source)).close()
  rmSync(join(source, "transactions/store"), { recursive: true })
  const { losses } = await salvage(source, target)
  expect(losses.map(({ what }) => what)).toContain("all collections and transactional keys")
  await using kv = await open(target)
  expect(await pairsIn(kv)).toEqual(rawPairs)
})

test.each(oldestAndNewest(archivesOf("aged-killed")))(
  "a salvage of %s has its collections and queues",
  async (archive) => {
    using files = await unpack(archive)
    const target = join(files.directory, "saved")
    expectWhole(await salvage(join(files.directory, "store"), target), archive)
    await using db = await reefkv.open(target)
    await expectAged(db, archive)
  }
)

/** The salvaged replicas of these samples still have locks of a committed transaction, which a salvage reports as doubtful. */
const lockCounts = {
  "ba76eb20/nodes-killed": 63,
  "906a403c/nodes-killed": 63,
  "7d13fa79/nodes-killed": 63,
  "fcf6233d/nodes-killed": 63,
  "d6b86d60/nodes-killed": 63
}

// The newest release comes first. CI has that one and the oldest.
test.each(
  sampleOf(
    [
      ["d6b86d60/nodes-killed", "node-1"],
      ["d6b86d60/cluster-rocksdb-killed", "store-1"],
      ["7633188e/nodes-killed", "node-1"],
      ["7633188e/cluster-rocksdb-killed", "store-1"],
      ["644d2310/nodes-killed", "node-1"],
      // Store 2 of this sample was killed before it had the last transaction. The other two stores have it.
      ["644d2310/cluster-rocksdb-killed", "store-1"],
      ["8ea99af8/nodes-killed", "node-1"],
      ["8ea99af8/cluster-rocksdb-killed", "store-2"],
      ["fcf6233d/nodes-killed", "node-1"],
      ["fcf6233d/cluster-rocksdb-killed", "store-2"],
      ["7d13fa79/nodes-killed", "node-1"],
      ["7d13fa79/cluster-rocksdb-killed", "store-2"],
      ["906a403c/nodes-killed", "node-1"],
      ["906a403c/cluster-rocksdb-killed", "store-2"],
      ["ba76eb20/nodes-killed", "node-1"],
      ["ba76eb20/cluster-rocksdb-killed", "store-2"],
      ["384ad4f6/nodes-killed", "node-1"],
      ["384ad4f6/cluster-rocksdb-killed", "store-2"],
      ["8e2259ae/nodes-killed", "node-1"],
      ["8e2259ae/cluster-rocksdb-killed", "store-2"],
      ["306224a8/cluster-sqlite-killed", "store-1"]
    ],
    ([archive], at) => at < 2 || archive.startsWith("306224a8")
  )
)("a salvage of one member of %s has its keys, and says that others may have more", async (archive, member) => {
  using files = await unpack(archive)
  const target = join(files.directory, "saved")
  const { losses, unverified } = await salvage(join(files.directory, member), target)
  expect(unverified?.map(({ what }) => what)).toEqual([
    ...withoutDigests(archive),
    "the names of keyspaces and the keys of etcd's API"
  ])
  expect(losses.map(({ cause }) => cause)).toEqual([
    ...Array(2).fill("other stores of its cluster may have more data"),
    ...Array(lockCounts[archive] ?? 0).fill("its commit was unfinished")
  ])
  await using kv = await open(target)
  expect(await pairsIn(kv)).toEqual(rawPairs)
  expect(await pairsIn(kv.snapshot())).toEqual(expect.arrayContaining(hasTransactions(archive) ? txnPairs : []))
})
