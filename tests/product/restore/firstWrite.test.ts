/** A start with `restoreIfEmpty` searches its data for unsent commits, unless it knows that there are none. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { join } from "node:path"
import { openStore } from "@reefkv/embedded"
import { Memory } from "@reefkv/wire"
import * as differences from "../../../packages/backup/src/handover/differences.ts"
import { openWithBackup } from "../../../packages/reefkv/src/backup/openWithBackup.ts"
import { scratch } from "../salvage/support.ts"
import { useVirtualTime } from "../virtualTime.ts"

useVirtualTime()
afterEach(() => mock.restore())

const onEvent = () => {}
const put = (store, key: string) => store.transaction((tx) => tx.put(key, "1"))
const start = (root: string, directory?: string, opening = () => openStore(directory ? { directory } : {})) =>
  openWithBackup(
    { to: join(root, "archive"), restoreIfEmpty: true },
    directory,
    opening,
    onEvent,
    Memory.defaultValue()
  )

/** Fills the archive, and returns the spy that counts the later searches. */
const prepare = async (root: string) => {
  await using old = (await start(root)).store
  await put(old, "old")
  return spyOn(differences, "mayHaveCommits")
}

test.each(["memory", "a directory"])("the first write after a restore into %s waits for no search", async (place) => {
  using files = scratch()
  const search = await prepare(files.root)
  await using store = (await start(files.root, place === "memory" ? undefined : join(files.root, "db"))).store
  await put(store, "new")
  expect(search).not.toHaveBeenCalled()
})

test.each(["an earlier", "the same"])(
  "a commit of %s store between restore and backup reaches the archive",
  async (which) => {
    using files = scratch()
    const search = await prepare(files.root)
    const directory = join(files.root, "db")
    const { flushBackup, store } = await start(files.root, directory, async () => {
      const other = await openStore({ directory })
      await put(other, "between")
      if (which === "the same") return other
      await other.close()
      return openStore({ directory })
    })
    await flushBackup().finally(store.close)
    expect(search).toHaveBeenCalled()
    await using next = (await start(files.root)).store
    expect(await next.transaction((tx) => tx.get("between"))).toEqual(new TextEncoder().encode("1"))
  }
)

test("a durable database does not search for unsent commits after its restore", async () => {
  using files = scratch()
  const search = await prepare(files.root)
  const directory = join(files.root, "db")
  const options = { to: join(files.root, "archive"), durable: true }
  await using store = (
    await openWithBackup(options, directory, () => openStore({ directory }), onEvent, Memory.defaultValue())
  ).store
  await put(store, "new")
  expect(search).not.toHaveBeenCalled()
})

test("a start searches if the gate has seen only the second phase of a later commit", async () => {
  using files = scratch()
  const search = await prepare(files.root)
  const directory = join(files.root, "db")
  const opening = async () => {
    const opened = await openStore({ directory })
    opened.embedded.gate.newestCommitTs = await opened.snapshot().timestamp()
    return opened
  }
  await using store = (await start(files.root, directory, opening)).store
  await put(store, "new")
  expect(search).toHaveBeenCalled()
})
