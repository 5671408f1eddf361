import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { z } from "zod"
import { openTarget } from "../../../../tests/product/tikv/openTarget.ts"
import { CollectionError, collection, type Database, unchecked } from "../../../reefkv/src/index.ts"

const users = collection("users", {
  key: [Number],
  value: z.object({ name: z.string(), email: z.string(), age: z.number().optional() }),
  unique: ["email"],
  index: ["age"]
})
const accounts = collection("accounts", { key: [Number, String], value: z.object({ cents: z.bigint() }) })
const ada = { name: "Ada", email: "ada@x.org", age: 36 }
const bob = { name: "Bob", email: "bob@x.org", age: 36 }

let db: Database
beforeEach(async () => {
  db = await openTarget()
})
afterEach(() => db.close())

const failure = async (promise: Promise<unknown>): Promise<CollectionError> => {
  const error = await promise.then(
    () => undefined,
    (reason: unknown) => reason
  )
  if (error instanceof CollectionError) return error
  throw new Error(`expected a CollectionError, found ${error}`)
}
const emails = async (email: string) => (await db.in(users).by("email", email).toArray()).map(([[id]]) => id)

describe("rows", () => {
  test("are read as they were written", async () => {
    await db.in(users).put([7], ada)
    expect(await db.in(users).get(7)).toEqual(ada)
    expect(await db.in(users).getMany([[8], [7]])).toEqual([undefined, ada])
    expect(await db.in(users).delete(7)).toBe(true)
    expect(await db.in(users).delete(7)).toBe(false)
    expect(await db.in(users).get(7)).toBeUndefined()
  })

  test("keep bigints, dates, bytes, maps and sets", async () => {
    const things = collection("things", { key: [String], value: unchecked<unknown>() })
    const value = { n: 5n, big: 2n ** 70n, at: new Date(5), map: new Map([[1, "a"]]), set: new Set(["x"]), none: null }
    await db.in(things).put(["a"], value)
    expect(await db.in(things).get("a")).toEqual(value)
    await db.in(things).put(["b"], Uint8Array.of(1, 2))
    expect(Buffer.from((await db.in(things).get("b")) as Uint8Array).toString("hex")).toBe("0102")
  })

  class Secret {
    readonly #text = "a"
    get text() {
      return this.#text
    }
  }
  test.each([
    [{ links: [new URL("http://x.org")] }, "links.0: the content of a URL would be lost"],
    [new Map([["a", new WeakSet()]]), "a: the content of a WeakSet would be lost"],
    [{ secret: new Secret() }, "secret: the content of a Secret would be lost"],
    [{ text: "😀".slice(0, 1) }, "text: the string has a lone surrogate"],
    [new Set(["\ud800"]), "the string has a lone surrogate"],
    [JSON.parse('{ "__proto__": 1 }'), "a property must not be named __proto__"]
  ])("are refused if they would be read as something else: %#", async (value, problem) => {
    const things = db.in(collection("things", { key: [String], value: unchecked<unknown>() }))
    const { message, reason } = await failure(things.put(["a"], value))
    expect([reason, message]).toEqual(["invalid-value", expect.stringContaining(problem)])
    expect(await things.get("a")).toBeUndefined()
  })

  test("are stored as the schema gives them", async () => {
    const tags = collection("tags", {
      key: [String],
      value: z.object({ name: z.string().trim(), uses: z.number().default(0) })
    })
    await db.in(tags).put(["a"], { name: " sea " })
    expect(await db.in(tags).get("a")).toEqual({ name: "sea", uses: 0 })
  })

  test("insert refuses an existing key", async () => {
    await db.in(users).insert([7], ada)
    const error = await failure(db.in(users).insert([7], bob))
    expect(error.reason).toBe("exists")
    expect(error.message).toBe("users[7]: there is a row with this key")
    expect(await db.in(users).get(7)).toEqual(ada)
  })

  test("update returns the new value, or undefined without a row", async () => {
    await db.in(users).put([7], ada)
    const older = await db.in(users).update([7], (user) => ({ ...user, age: 37 }))
    expect(older?.age).toBe(37)
    expect(await db.in(users).update([8], (user) => user)).toBeUndefined()
    await Promise.all(
      Array.from({ length: 20 }, () => db.in(users).update([7], (user) => ({ ...user, age: (user.age ?? 0) + 1 })))
    )
    expect((await db.in(users).get(7))?.age).toBe(57)
  })

  test("a value that the schema refuses is not written", async () => {
    // @ts-expect-error: the email is absent
    const error = await failure(db.in(users).put([7], { name: "Ada" }))
    expect(error).toMatchObject({ reason: "invalid-value", collection: "users", key: [7] })
    expect(error.message).toStartWith("users[7]: email: ")
    expect(error.issues).toHaveLength(1)
    expect(await db.in(users).get(7)).toBeUndefined()
  })

  test("a key of another type is refused", async () => {
    // @ts-expect-error: the key is a number
    const error = await failure(db.in(users).get("7"))
    expect(error.message).toBe('users["7"]: part 1: expected a number, got string')
    // @ts-expect-error: the key has two parts
    expect((await failure(db.in(accounts).get(1))).message).toBe("accounts[1]: too few parts for key [number, string]")
  })
})

describe("lists", () => {
  const fill = async () => {
    for (const id of [1, 2, 10])
      for (const currency of ["EUR", "USD"]) await db.in(accounts).put([id, currency], { cents: BigInt(id) })
  }
  const keys = async (options = {}) => (await db.in(accounts).list(options).toArray()).map(([key]) => key.join(""))

  test("are in the order of the keys", async () => {
    await fill()
    expect(await keys()).toEqual(["1EUR", "1USD", "2EUR", "2USD", "10EUR", "10USD"])
    expect(await keys({ reverse: true, limit: 2 })).toEqual(["10USD", "10EUR"])
    expect(await keys({ prefix: [2] })).toEqual(["2EUR", "2USD"])
    expect(await keys({ from: [1, "USD"], to: [10] })).toEqual(["1USD", "2EUR", "2USD"])
    expect(await keys({ limit: 0 })).toEqual([])
  })

  test.each([false, true])("continue after a cursor; reverse: %p", async (reverse) => {
    await fill()
    const found: Array<string> = []
    let cursor: string | undefined
    let pages = 0
    do {
      const page = db.in(accounts).list({ limit: 2, reverse, cursor })
      for await (const [key] of page) found.push(key.join(""))
      cursor = page.cursor
      pages += 1
    } while (cursor !== undefined)
    expect(pages).toBe(3)
    expect(found).toEqual(await keys({ reverse }))
  })

  test("refuse unknown options and cursors of other lists", async () => {
    await fill()
    const page = db.in(accounts).list({ prefix: [2], limit: 1 })
    await page.toArray()
    const { cursor } = page
    expect(() => db.in(accounts).list({ prefix: [1], cursor })).toThrow("the cursor belongs to another list")
    expect(() => db.in(users).list({ cursor })).toThrow("the cursor belongs to another list")
    expect(() => db.in(accounts).list({ cursor: "zzz" })).toThrow("the cursor belongs to another list")
    // @ts-expect-error: there is no such option
    expect(() => db.in(accounts).list({ start: [1] })).toThrow("unknown option start")
  })
})

describe("indexes", () => {
  test("find rows, and follow their changes", async () => {
    await db.in(users).put([7], ada)
    await db.in(users).put([8], bob)
    expect(await emails("ada@x.org")).toEqual([7])
    const aged = async (age: number) => (await db.in(users).by("age", age).toArray()).map(([, { name }]) => name)
    expect(await aged(36)).toEqual(["Ada", "Bob"])
    await db.in(users).update([7], (user) => {
      user.age = 37
      return user
    })
    expect([await aged(36), await aged(37)]).toEqual([["Bob"], ["Ada"]])
    await db.in(users).put([8], { name: "Bob", email: "b@x.org" })
    expect([await aged(36), await emails("bob@x.org"), await emails("b@x.org")]).toEqual([[], [], [8]])
    await db.in(users).delete(8)
    expect(await emails("b@x.org")).toEqual([])
  })

  test("by returns more rows than one request reads", async () => {
    await db.transaction(async (tx) => {
      for (let id = 0; id < 300; id++) await tx.in(users).put([id], { name: "x", email: `${id}`, age: 1 })
    })
    expect((await db.in(users).by("age", 1).toArray()).map(([[id]]) => id)).toEqual(
      Array.from({ length: 300 }, (_, id) => id)
    )
    expect(await db.in(users).by("age", 1, { limit: 5 }).toArray()).toHaveLength(5)
  })

  test("two rows cannot have the same value in a unique field", async () => {
    await db.in(users).put([7], ada)
    const error = await failure(db.in(users).put([8], { ...bob, email: ada.email }))
    expect(error).toMatchObject({ reason: "taken", field: "email", key: [8] })
    expect(error.message).toBe("users[8]: the row [7] has the same email")
    expect(await db.in(users).get(8)).toBeUndefined()
    const racing = await Promise.allSettled([1, 2, 3, 4].map((id) => db.in(users).insert([id], bob)))
    expect(racing.filter(({ status }) => status === "fulfilled")).toHaveLength(1)
  })

  test("a refused write changes nothing, also if the transaction goes on", async () => {
    await db.in(users).put([7], ada)
    await db.in(users).put([8], bob)
    await db.transaction(async (tx) => {
      await tx
        .in(users)
        .put([8], { ...ada, age: 1 })
        .catch(() => {})
      await tx.in(users).put([9], { name: "Eve", email: "eve@x.org" })
    })
    expect([await emails("bob@x.org"), await emails("eve@x.org")]).toEqual([[8], [9]])
  })

  test("a field without an index cannot be searched", () => {
    // @ts-expect-error: there is no index of names
    expect(() => db.in(users).by("name", "Ada")).toThrow('there is no index on "name"; available: "email", "age"')
  })

  test("a collection with another shape than the stored one is refused", async () => {
    await db.in(users).put([7], ada)
    const other = collection("users", { key: [String], value: unchecked<string>() })
    const error = await failure(db.in(other).put(["7"], "Ada"))
    expect(error.reason).toBe("other-shape")
    expect(error.message).toContain("its keys are stored as [number], and defined as [string]")
  })
})

describe("transactions", () => {
  const transfer = (cents: bigint) =>
    db.transaction(async (tx) => {
      const from = await tx.in(accounts).get(1, "EUR")
      const to = await tx.in(accounts).get(2, "EUR")
      if (from === undefined || to === undefined || from.cents < cents) throw new Error("not enough")
      await tx.in(accounts).put([1, "EUR"], { cents: from.cents - cents })
      await tx.in(accounts).put([2, "EUR"], { cents: to.cents + cents })
    })
  const cents = async (id: number) => (await db.in(accounts).get(id, "EUR"))?.cents

  test("write all or nothing", async () => {
    await db.in(accounts).put([1, "EUR"], { cents: 100n })
    await db.in(accounts).put([2, "EUR"], { cents: 0n })
    await Promise.all(Array.from({ length: 10 }, () => transfer(10n)))
    expect([await cents(1), await cents(2)]).toEqual([0n, 100n])
    expect((await transfer(1n).catch((error) => error)).message).toContain("not enough")
    expect([await cents(1), await cents(2)]).toEqual([0n, 100n])
  })

  test("counters lose no addition", async () => {
    const sums = await Promise.all(Array.from({ length: 50 }, () => db.add(["visits"], 1n)))
    // In the order of the calls.
    expect(sums).toEqual(Array.from({ length: 50 }, (_, i) => BigInt(i + 1)))
    await db.transaction((tx) => tx.add(["visits"], -8n))
    expect(await db.total(["visits"])).toBe(42n)
    expect(await db.total(["other"])).toBe(0n)
    // @ts-expect-error: an amount is a bigint
    expect((await failure(db.add(["visits"], 1))).reason).toBe("invalid-value")
  })

  test("writes that start together in a transaction see one another", async () => {
    await db.transaction(async (tx) => {
      await Promise.all([1n, 2n, 3n].map((amount) => tx.add(["visits"], amount)))
      const inserted = await Promise.allSettled([1, 2, 3].map((id) => tx.in(users).insert([id], bob)))
      expect(inserted.map(({ status }) => status)).toEqual(["fulfilled", "rejected", "rejected"])
      for (const { reason } of inserted.slice(1)) expect(reason).toMatchObject({ reason: "taken" })
    })
    expect(await db.total(["visits"])).toBe(6n)
    expect(await db.in(users).list().toArray()).toEqual([[[1], bob]])
  })

  test("a snapshot does not change", async () => {
    await db.in(users).put([7], ada)
    const snapshot = db.snapshot()
    const timestamp = await snapshot.timestamp()
    await db.in(users).delete(7)
    expect(await snapshot.in(users).get(7)).toEqual(ada)
    expect(await db.snapshot({ timestamp }).in(users).by("email", ada.email).toArray()).toEqual([[[7], ada]])
    expect(await db.in(users).list().toArray()).toEqual([])
  })
})
