/** Data of the previous release stays usable where its definition is refused today, after the changelog's upgrade step. */
import { expect, test } from "bun:test"
import { mkdtempDisposableSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, open, unchecked } from "../../../packages/reefkv/src/index.ts"
import driver from "../../../packages/reefkv/src/unstorage.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const released = async (file: string) =>
  import(join(await checkoutOf(previousRelease.commit), "packages/reefkv/src", file))
const withHistory = test.skipIf(!hasCommit(previousRelease.commit))
const timeoutMs = 180_000

withHistory(
  "an index with ignoreCase on several fields is the index with all of them in ignoreCaseIn",
  async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "reefkv-folded-"))
    const previous = await released("index.ts")
    const on = ["tenant", "email"]
    const options = (folding) => ({ key: [Number], value: unchecked(), unique: [{ on, ...folding }] })
    const before = previous.collection("users", options({ ignoreCase: true }))
    const today = collection("users", options({ ignoreCaseIn: on }))
    const [ada, bob, eve] = ["Ada", "Bob", "Eve"].map((name) => ({ tenant: "A", email: `${name}@x.org` }))
    {
      await using first = await previous.open(folder.path)
      await first.in(before).put([1], ada)
    }
    const events = []
    const onEvent = (event) => events.push(event)
    await using db = await open(folder.path, { onEvent })
    await using old = await previous.open(folder.path, { onEvent })
    const stored = () => db.raw.snapshot().scan().toArray()
    const bytes = await stored()
    await db.indexed(today)
    expect(await db.in(today).getBy(on, ["a", "ADA@x.org"])).toEqual([[1], ada])
    expect(await stored()).toEqual(bytes)

    await db.in(today).put([2], bob)
    await old.in(before).put([3], eve)
    for (const table of [db.in(today), old.in(before)]) {
      expect(await table.listBy(on, { prefix: ["a"] }).values()).toEqual([ada, bob, eve])
      for (const { email } of [bob, eve]) {
        const failure = await table.put([4], { tenant: "a", email: email.toUpperCase() }).catch((error) => error)
        expect(failure?.reason).toBe("taken")
      }
    }
    expect([await db.checkIndexes(today), events]).toMatchObject([{ entries: 3, faults: 0 }, []])
  },
  timeoutMs
)

withHistory(
  'the collection "unstorage" has the items of a driver without a collection',
  async () => {
    using folder = mkdtempDisposableSync(join(tmpdir(), "reefkv-mount-"))
    const old = (await released("unstorage.ts")).default({ directory: folder.path })
    await old.setItem("order", "paid")
    await old.dispose()
    const named = driver({ directory: folder.path, collection: "unstorage" })
    const items = [await named.getKeys(), await named.getItem("order")]
    await named.dispose()
    expect(items).toEqual([["order"], "paid"])
  },
  timeoutMs
)
