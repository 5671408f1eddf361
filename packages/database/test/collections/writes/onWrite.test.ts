import { expect, test } from "bun:test"
import { z } from "zod"
import { virtualStore } from "../../../../../tests/product/virtualStore.ts"
import { collection, open } from "../../../../reefkv/src/index.ts"

const value = z.object({ id: z.int(), text: z.string().trim(), revision: z.int().default(0) })
type Page = z.output<typeof value>
const onWrite = (page: Page, stored: Page | undefined): Page => ({ ...page, revision: (stored?.revision ?? 0) + 1 })
const options = { key: [Number], keyFields: ["id"], generate: "serial", value } as const
const pages = collection("pages", { ...options, index: ["revision"], onWrite })
const page = (id: number, text = " a ") => ({ id, text })
const pair = (id: number, text?: string): [[number], ReturnType<typeof page>] => [[id], page(id, text)]

test.each(["outside", "inside"])(
  "each write %s a transaction stores, indexes and returns the result",
  async (place) => {
    await using db = await open()
    const own = db.in(pages)
    const writeAll = async (
      table: Pick<
        typeof own,
        "create" | "insert" | "insertMany" | "list" | "patch" | "put" | "putMany" | "update" | "upsert"
      >
    ) => {
      expect(await table.create({ text: " a " })).toEqual({ id: 1, text: "a", revision: 1 })
      await table.insert(...pair(2))
      await table.insertMany([pair(3)])
      expect((await table.upsert([4], () => page(4))).revision).toBe(1)
      await table.put(...pair(1))
      await table.put(...pair(1), { fresh: true })
      await table.putMany([pair(1), pair(5), pair(1)])
      expect((await table.update([1], (row) => Object.assign(row, { revision: 70 })))?.revision).toBe(6)
      expect((await table.upsert([1], () => page(1))).revision).toBe(7)
      expect((await table.patch([1], { text: "b" }))?.revision).toBe(8)
      await table.list().patch({ text: "c" })
    }
    await (place === "outside" ? writeAll(own) : db.transaction((tx) => writeAll(tx.in(pages))))
    await own.load([page(1), { text: "new" }, page(1)], { overwrite: true })
    expect((await own.list().values()).map(({ revision }) => revision)).toEqual([11, 2, 2, 2, 2, 1])
    expect(await own.by("revision", 11).keys()).toEqual([[1]])
    expect((await db.checkIndexes(pages)).faults).toBe(0)
  }
)

test("each row of a long call gets its own stored row", async () => {
  await using db = await open()
  const ids = Array.from({ length: 200 }, (_, id) => id)
  await db.in(pages).putMany(ids.filter((id) => id % 3 === 0).map((id) => pair(id)))
  await db.in(pages).putMany(ids.map((id) => pair(id)))
  expect((await db.in(pages).by("revision", 2).keys()).flat()).toEqual(ids.filter((id) => id % 3 === 0))
})

test("a revision counts each of many concurrent writes once", async () => {
  await using db = await open()
  const unindexed = collection("pages", { ...options, onWrite })
  const writes = Array.from({ length: 8 }, () => [
    db.in(unindexed).put(...pair(1, "a")),
    db.transaction((tx) => tx.in(unindexed).put(...pair(1, "b"))),
    db.transaction((tx) => tx.in(unindexed).putMany([pair(1, "c")]))
  ])
  await Promise.all(writes.flat())
  expect((await db.in(unindexed).get(1))?.revision).toBe(24)
})

test("an expired row is no stored row", async () => {
  await using world = await virtualStore()
  const table = world.process().in(pages)
  await table.putMany([pair(1), pair(2)], { ttl: "1s" })
  world.block(1_100)
  await table.put(...pair(1))
  await table.upsert([2], () => page(2))
  expect(await table.by("revision", 1).count()).toBe(2)
})

test("it sees the newest form, and no migration, index, copy or TTL calls it", async () => {
  await using db = await open()
  const older = collection("pages", { key: [Number], value: value.omit({ revision: true }).extend({ n: z.int() }) })
  const rename = {
    up: ({ n, ...rest }: { n: number }) => ({ ...rest, revision: n }),
    down: ({ revision, ...rest }: Page) => ({ ...rest, n: revision })
  }
  const newer = collection("pages", { ...options, index: ["text"], migrations: [rename], onWrite })
  await db.in(older).put([1], { ...page(1), n: 5 })
  await db.in(newer).put(...pair(1))
  expect((await db.in(newer).patch([1], { text: "b" }))?.revision).toBe(7)
  expect(await db.in(older).get(1)).toEqual({ id: 1, text: "b", n: 7 })
  await db.indexed(newer)
  await db.upgrade(newer)
  await db.checkIndexes(newer, { repair: true })
  await db.in(newer).expire([1], "1h")
  const copies = db.in(collection("copies", { ...options, onWrite }))
  await copies.copyFrom(db.in(newer))
  expect(await copies.get(1)).toEqual({ id: 1, text: "b", revision: 7 })
})

test("its error refuses the whole call, and stops a load at its row", async () => {
  await using db = await open()
  const stale = new Error("stale")
  const guarded = collection("pages", {
    ...options,
    onWrite: (next, stored) => {
      if (stored !== undefined && stored.revision !== next.revision) throw stale
      return onWrite(next, stored)
    }
  })
  const table = db.in(guarded)
  await table.put(...pair(1))
  const putBoth = db.transaction((tx) =>
    tx
      .in(guarded)
      .putMany([pair(2), pair(1)])
      .catch((error: unknown) => error)
  )
  expect(await putBoth).toBe(stale)
  await expect(table.insert(...pair(1))).rejects.toMatchObject({ reason: "exists" })
  await expect(table.load([page(3), page(1), page(4)], { overwrite: true })).rejects.toMatchObject({
    position: 1,
    cause: stale
  })
  expect(await table.list().keys()).toEqual([[1], [3]])
})

test.each([
  [() => undefined, "onWrite must return the value"],
  [() => Promise.reject(new Error("late")), "onWrite must be synchronous"],
  [(row: Page) => ({ ...row, id: 9 }), "must equal its part of the key"],
  [(row: Page) => ({ ...row, text: Symbol() }), "text"]
])("wrong result %# is refused", async (wrong, message) => {
  await using db = await open()
  // @ts-expect-error: the result is no row
  const table = db.in(collection("pages", { ...options, onWrite: wrong }))
  await expect(table.put(...pair(1))).rejects.toThrow(message)
  expect(await table.count()).toBe(0)
})

test("onWrite must be a function", () => {
  // @ts-expect-error: it is no function
  expect(() => collection("pages", { ...options, onWrite: true })).toThrow("onWrite must be a function")
})
