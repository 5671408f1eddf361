/** What better-auth's own suites (suites.system.test.ts) do not check: indexes, races, foreign keys and a schema that grows. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { type BetterAuthOptions, type BetterAuthPlugin, betterAuth } from "better-auth"
import type { Where } from "better-auth/adapters"
import { admin, organization, username } from "better-auth/plugins"
import { reefkvAdapter } from "../../../packages/reefkv/src/betterAuth.ts"
import { collection, type Database, type DatabaseEvent, open, unchecked } from "../../../packages/reefkv/src/index.ts"

type Row = { id: string } & Record<string, unknown>
type Schema = NonNullable<BetterAuthPlugin["schema"]>

let db: Database
let events: Array<DatabaseEvent>
beforeEach(async () => {
  events = []
  db = await open({ slowMs: 0, onEvent: (event) => events.push(event) })
})
afterEach(() => db.close())

const authWith = <const Options extends BetterAuthOptions>(options: Options) =>
  betterAuth({
    database: reefkvAdapter(db),
    baseURL: "http://localhost",
    secret: "a secret for tests, with more than 32 characters",
    telemetry: { enabled: false },
    logger: { disabled: true },
    // The real hash takes a tenth of a second.
    emailAndPassword: {
      enabled: true,
      password: { hash: async (text: string) => text, verify: async ({ hash, password }) => hash === password }
    },
    ...options
  })
const person = (name: string) => ({ name, email: `${name}@example.org`, password: "a long password" })
const is = (field: string, value: Where["value"], more: Partial<Where> = {}): Where => ({ field, value, ...more })

const or = { connector: "OR" } as const

const adapterWith = (schema: Schema = {}) => {
  const adapter = reefkvAdapter(db)({ plugins: [{ id: "test", schema }] })
  const add = (model: string, data: Record<string, unknown>) =>
    adapter.create<Record<string, unknown>, Row>({ model, data, forceAllowId: true })
  const addUser = (id: string) => add("user", { id, name: id, email: `${id}@example.org` })
  const ids = async (model: string, ...where: Array<Where>) =>
    (await adapter.findMany<Row>({ model, where })).map(({ id }) => id).sort()
  return { adapter, add, addUser, ids }
}

const rowsReadBy = async (call: () => Promise<unknown>): Promise<number> => {
  events.length = 0
  await call()
  expect(events.filter(({ type }) => type !== "slow-call")).toEqual([])
  return events.reduce((sum, event) => sum + (event.type === "slow-call" ? event.rowsRead : 0), 0)
}

test("everyday calls read a few rows, however many there are", async () => {
  const auth = authWith({})
  const { adapter, internalAdapter: inner } = await auth.$context
  const users = 40
  const expiresAt = new Date("2100-01-01")
  for (let i = 0; i < users; i++) {
    await auth.api.signUpEmail({ body: person(`u${i}`) })
    await inner.createVerificationValue({ identifier: `v${i}`, value: "x", expiresAt })
  }
  const { headers, response } = await auth.api.signInEmail({ body: person("u7"), returnHeaders: true })
  const cookie = new Headers({ cookie: headers.get("set-cookie") ?? "" })
  const { id } = response.user
  const calls = {
    session: () => auth.api.getSession({ headers: cookie }),
    user: () => inner.findUserByEmail("u9@example.org"),
    accounts: () => inner.findAccounts(id),
    socialAccount: () => inner.findAccountByKey({ providerId: "credential", accountId: id }),
    verification: () => inner.findVerificationValue("v30"),
    signIn: () => auth.api.signInEmail({ body: person("u8") }),
    signUp: () => auth.api.signUpEmail({ body: person("new") }),
    either: () => adapter.count({ model: "user", where: [is("id", id, or), is("email", "u9@example.org", or)] }),
    ...Object.fromEntries(
      (["asc", "desc"] as const).flatMap((direction) =>
        ["id", "email"].map((field) => [
          `page by ${field}, ${direction}`,
          () => adapter.findMany({ model: "user", sortBy: { field, direction }, offset: 2, limit: 5 })
        ])
      )
    ),
    deleteUser: () => adapter.delete({ model: "user", where: [is("id", id)] })
  }
  for (const [name, call] of Object.entries(calls)) expect(await rowsReadBy(call), name).toBeWithin(1, 15)
  const byName = () => adapter.findMany({ model: "user", where: [is("name", "unknown")] })
  expect(await rowsReadBy(byName)).toBe(users)
})

test("a search by an index finds what a search without one finds", async () => {
  const fields = (index: boolean) =>
    ({
      text: { type: "string", required: false, index },
      count: { type: "number", required: false, index },
      at: { type: "date", required: false, index }
    }) as const
  const { add, ids } = adapterWith({
    plain: { fields: fields(false) },
    indexed: { fields: fields(true) },
    paired: { fields: fields(false), indexes: [{ fields: ["text", "count"] }] }
  })
  const values = { text: ["a", "ab", "B", null], count: [-1, 0, 2, null], at: [new Date(5), new Date(6), null] }
  for (let i = 0; i < 12; i++) {
    const row = { id: `r${i}`, text: values.text[i % 4], count: values.count[Math.floor(i / 3)], at: values.at[i % 3] }
    for (const model of ["plain", "indexed", "paired"]) await add(model, row)
  }
  const filters = Object.entries(values).flatMap(([field, some]) => [
    ...some.flatMap((value) =>
      (["eq", "ne", "lt", "lte", "gt", "gte", "starts_with"] as const).map((operator) => [
        is(field, value, { operator })
      ])
    ),
    [is(field, some as Array<string>, { operator: "in" }), is("count", 0)],
    [is(field, some[0] ?? null, or), is("text", "a", or)]
  ])
  for (const where of filters) {
    const expected = await ids("plain", ...where)
    expect([where, await ids("indexed", ...where), await ids("paired", ...where)]).toEqual([where, expected, expected])
  }
  expect(await ids("plain", is("count", -1, { operator: "ne" }))).toEqual(["r3", "r4", "r5", "r6", "r7", "r8"])
  const many = [...Array.from({ length: 1_500 }, (_, i) => `t${i}`), "B"]
  expect(await ids("indexed", is("text", many, { operator: "in" }))).toEqual(["r10", "r2", "r6"])
})

test("a sort by an index gives the pages that a sort without one gives", async () => {
  const fields = (index: boolean) =>
    ({ text: { type: "string", required: false, index }, count: { type: "number" } }) as const
  const { adapter, add } = adapterWith({ plain: { fields: fields(false) }, indexed: { fields: fields(true) } })
  const texts = ["😀", "a", null, "\uffff", "B"]
  for (let i = 0; i < 10; i++)
    for (const model of ["plain", "indexed"]) await add(model, { id: `r${i}`, text: texts[i % 5], count: i % 2 })
  const page = async (model: string, direction: "asc" | "desc", more: object) =>
    (await adapter.findMany<Row>({ model, sortBy: { field: "text", direction }, ...more })).map(({ id }) => id)

  const ascending = ["r2", "r7", "r4", "r9", "r1", "r6", "r3", "r8", "r0", "r5"]
  for (const model of ["plain", "indexed"]) {
    for (const [direction, all] of [
      ["asc", ascending],
      ["desc", ascending.toReversed()]
    ] as const) {
      expect(await page(model, direction, {})).toEqual(all)
      expect(await page(model, direction, { limit: 1_000_000 })).toEqual(all)
      expect(await page(model, direction, { limit: 0 })).toEqual([])
      expect(await page(model, direction, { offset: 3, limit: 4 })).toEqual(all.slice(3, 7))
      const odd = all.filter((id) => Number(id[1]) % 2 === 1)
      expect(await page(model, direction, { where: [is("count", 1)], offset: 1, limit: 3 })).toEqual(odd.slice(1, 4))
    }
  }
})

test("a sort accepts a field whose values no index could hold", async () => {
  const { adapter, add } = adapterWith({ post: { fields: { tags: { type: "string[]" } } } })
  await add("post", { id: "first", tags: ["b"] })
  await add("post", { id: "second", tags: ["a", "c"] })
  const sorted = await adapter.findMany<Row>({ model: "post", sortBy: { field: "tags", direction: "asc" } })
  expect(sorted.map(({ id }) => id)).toEqual(["second", "first"])
})

test("a value that no row can have finds nothing", async () => {
  const { addUser, ids } = adapterWith()
  await addUser("ada")
  const long = [...Array.from({ length: 50 }, (_, i) => 4_045 + i), 10_000].map((length) => "x".repeat(length))
  for (const [model, field] of [
    ["user", "id"],
    ["user", "email"],
    ["verification", "identifier"]
  ] as const)
    for (const value of [...long, "\0".repeat(3_000), "\ud800", 7, Number.NaN, undefined, { a: 1 }])
      expect(await ids(model, is(field, value as string))).toEqual([])
  expect(await ids("user", is("id", [...long, "ada"], { operator: "in" }))).toEqual(["ada"])
  expect(await ids("user", is("email", [...long, "ada@example.org"], { operator: "in" }))).toEqual(["ada"])
})

describe("races", () => {
  const counters: Schema = { counter: { fields: { left: { type: "number" } } } }
  const times = <A>(count: number, call: (i: number) => Promise<A>) =>
    Promise.all(Array.from({ length: count }, (_, i) => call(i)))
  const take = { model: "counter", where: [is("left", 0, { operator: "gt" })], increment: { left: -1 } }

  test("one caller consumes a row", async () => {
    const { adapter, add } = adapterWith()
    await add("verification", { identifier: "v", value: "x", expiresAt: new Date(0) })
    const results = await times(10, () => adapter.consumeOne({ model: "verification", where: [is("identifier", "v")] }))
    expect(results.filter(Boolean)).toHaveLength(1)
  })

  test("a guarded increment stops at its guard, also within one transaction", async () => {
    const { adapter, add } = adapterWith(counters)
    const lefts = (rows: Array<Row | null>) => rows.flatMap((row) => (row ? [row.left] : [])).sort()
    await add("counter", { left: 4 })
    expect(lefts(await times(10, () => adapter.incrementOne<Row>(take)))).toEqual([0, 1, 2, 3])
    await add("counter", { left: 3 })
    expect(lefts(await adapter.transaction((tx) => times(10, () => tx.incrementOne<Row>(take))))).toEqual([0, 1, 2])
  })

  test("transactions have no write skew", async () => {
    const { adapter } = adapterWith(counters)
    await times(8, () =>
      adapter.transaction(async (tx) => {
        if ((await tx.count({ model: "counter" })) < 3) await tx.create({ model: "counter", data: { left: 0 } })
      })
    )
    expect(await adapter.count({ model: "counter" })).toBe(3)
  })

  test("one sign-up of an address succeeds", async () => {
    const auth = authWith({})
    await Promise.allSettled(Array.from({ length: 5 }, () => auth.api.signUpEmail({ body: person("ada") })))
    const { adapter } = adapterWith()
    for (const model of ["user", "account", "session"]) expect(await adapter.count({ model })).toBe(1)
  })

  test("no session outlives its user", async () => {
    const { adapter, add, addUser, ids } = adapterWith()
    await times(5, async (i) => {
      const { id } = await addUser(`u${i}`)
      await Promise.allSettled([
        add("session", { userId: id, token: id, expiresAt: new Date(0) }),
        adapter.delete({ model: "user", where: [is("id", id)] })
      ])
    })
    expect([await ids("user"), await ids("session")]).toEqual([[], []])
  })
})

describe("constraints", () => {
  const referencing = (model: string, onDelete?: "restrict" | "no action" | "set null" | "set default") =>
    ({ type: "string", required: false, references: { model, field: "id", ...(onDelete && { onDelete }) } }) as const
  const ada = { model: "user", where: [is("id", "ada")] }

  test("a duplicate names its field, and leaves nothing in a transaction that continues", async () => {
    const { adapter, add, addUser, ids } = adapterWith()
    await Promise.all(["ada", "bob"].map(addUser))
    const duplicate = (field: string) => ({
      code: "23505",
      message: `unique constraint failed: another row of user has the same ${field}`
    })
    await expect(add("user", { email: "ada@example.org" })).rejects.toMatchObject(duplicate("email"))
    await expect(add("user", { id: "ada", email: "x" })).rejects.toMatchObject(duplicate("id"))
    const error = await adapter.transaction((tx) =>
      tx.updateMany({ model: "user", where: [], update: { email: "same" } }).catch((error) => error)
    )
    expect(error).toMatchObject(duplicate("email"))
    expect(await ids("user", is("email", "same"))).toEqual([])
  })

  test("a delete cascades by default, through several models and cycles", async () => {
    const { adapter, add, addUser, ids } = adapterWith({
      post: { fields: { author: { ...referencing("user"), fieldName: "author_id" } }, modelName: "posts" },
      reply: { fields: { post: referencing("post"), to: referencing("reply") } }
    })
    for (const { id } of [await addUser("ada"), await addUser("bob")]) {
      await add("post", { id, author: id })
      await add("reply", { id, post: id, to: id })
      await add("reply", { id: `${id}2`, to: id })
    }
    await adapter.delete(ada)
    expect([await ids("post"), await ids("reply")]).toEqual([["bob"], ["bob", "bob2"]])
  })

  test.each(["restrict", "no action"] as const)("%s refuses the delete and its cascades", async (onDelete) => {
    const { adapter, add, addUser, ids } = adapterWith({ bill: { fields: { payer: referencing("user", onDelete) } } })
    await addUser("ada")
    await add("session", { id: "s", userId: "ada", token: "t" })
    await add("bill", { payer: "ada" })
    const error = await adapter.transaction((tx) => tx.delete(ada).catch((error) => error))
    expect(error.message).toContain("bill.payer references user.id")
    expect([await ids("user"), await ids("session")]).toEqual([["ada"], ["s"]])
  })

  test("set null and set default keep the row", async () => {
    const owner = { ...referencing("user", "set default"), defaultValue: "bob" }
    const { adapter, add, addUser } = adapterWith({ task: { fields: { owner, by: referencing("user", "set null") } } })
    await Promise.all(["ada", "bob"].map(addUser))
    await add("task", { id: "t", owner: "ada", by: "ada" })
    await adapter.delete(ada)
    expect(await adapter.findMany({ model: "task" })).toEqual([{ id: "t", owner: "bob", by: null }])
    await expect(adapter.deleteMany({ model: "user", where: [] })).rejects.toThrow("there is no row for its default")
  })

  test("a reference needs its row", async () => {
    const { adapter, add, addUser } = adapterWith()
    await expect(add("session", { userId: "ada", token: "t" })).rejects.toMatchObject({ code: "23503" })
    await addUser("ada")
    await add("session", { userId: "ada", token: "t" })
    const moved = adapter.updateMany({ model: "session", where: [], update: { userId: "bob" } })
    await expect(moved).rejects.toThrow("session.userId references user.id, and there is no such row")
  })
})

test("plugins and fields that are added later work on existing rows, beside the older program", async () => {
  const older = authWith({})
  const { user } = await older.api.signUpEmail({ body: person("ada") })
  const newer = authWith({
    plugins: [username(), admin(), organization()],
    user: { additionalFields: { plan: { type: "string", defaultValue: "free", index: true } } }
  })
  const { adapter } = await newer.$context
  const onPlan = (plan: string) => adapter.findMany({ model: "user", where: [is("plan", plan)] })
  expect(await onPlan("free")).toMatchObject([{ id: user.id, plan: "free", banned: false, username: null }])

  await adapter.update({ model: "user", where: [is("id", user.id)], update: { username: "ada" } })
  await expect(adapter.create({ model: "user", data: { email: "x", username: "ada" } })).rejects.toThrow(
    "same username"
  )
  await newer.api.createOrganization({ body: { name: "A", slug: "a", userId: user.id } })
  await older.api.signUpEmail({ body: person("bob") })
  await (await older.$context).internalAdapter.updateUser(user.id, { name: "Ada L." })
  const body = { username: "ada", password: person("ada").password }
  expect((await newer.api.signInUsername({ body })).user.name).toBe("Ada L.")
  expect(await onPlan("free")).toHaveLength(2)
  expect(await rowsReadBy(() => onPlan("paid"))).toBe(0)

  await adapter.delete({ model: "user", where: [is("id", user.id)] })
  expect(await adapter.count({ model: "member" })).toBe(0)
})

test("a database that was not awaited is refused", () => {
  expect(() => reefkvAdapter(Promise.resolve(db) as never)).toThrow("the argument must be a database")
})

test("a field without an index is found by a long text or an array, and an indexed one reads no row for it", async () => {
  const fields = { text: { type: "string" }, roles: { type: "string[]" }, code: { type: "string", unique: true } }
  const { add, ids } = adapterWith({ note: { fields } })
  const long = "x".repeat(20_000)
  await add("note", { id: "long", text: long, roles: ["admin"], code: "a" })
  await add("note", { id: "short", text: "x", roles: ["guest"], code: "b" })
  expect(await ids("note", is("text", long))).toEqual(["long"])
  expect(await ids("note", is("id", "long"), is("text", long))).toEqual(["long"])
  expect(await ids("note", is("text", [long, "x"], { operator: "in" }))).toEqual(["long", "short"])
  expect(await ids("note", is("text", long, or), is("code", "b", or))).toEqual(["long", "short"])
  expect(await ids("note", is("roles", ["admin"]))).toEqual(["long"])
  expect(await rowsReadBy(async () => expect(await ids("note", is("code", long))).toEqual([]))).toBe(0)
})

test("a long text is found in a row that a compound index leaves out", async () => {
  const fields = { text: { type: "string" }, count: { type: "number", required: false } }
  const { add, ids } = adapterWith({ remark: { fields, indexes: [{ fields: ["count", "text"] }] } })
  const long = "x".repeat(20_000)
  await add("remark", { id: "long", text: long })
  expect(await ids("remark", is("text", long))).toEqual(["long"])
})

test("the adapter and the hooks in its transaction can write through db, also inside a transaction", async () => {
  const log = db.in(collection("log", { key: [String], value: unchecked() }))
  const { adapter, ids } = adapterWith()
  const signUp = (id: string) =>
    adapter.transaction(async (own) => {
      await own.create({ model: "user", data: { id, name: id, email: `${id}@example.org` }, forceAllowId: true })
      await log.put(id, "signed up")
    })
  await signUp("ada")
  await db.transaction(() => signUp("bob"))
  expect([await ids("user"), await log.count()]).toEqual([["ada", "bob"], 2])
})
