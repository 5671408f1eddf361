/** The modules that all recipes of docs/guide/frameworks.md share, without a framework. */
import { afterAll, afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { changeOf, Feed, reset } from "./Feed.ts"
import { sharedFiles } from "./guide.ts"

// biome-ignore lint/correctness/useHookAtTopLevel: it is no hook of React, which the package.json of this folder names
useVirtualTime()

const root = mkdtempSync(join(tmpdir(), "reefkv-recipe-"))
const packages = {
  reefkv: join(import.meta.dir, "../../../packages/reefkv/src/index.ts"),
  "reefkv/sql": join(import.meta.dir, "../../../packages/reefkv/src/sql.ts"),
  zod: Bun.resolveSync("zod", import.meta.dir)
}

/** Evaluates the modules anew, as a dev server does after an edit. */
const evaluate = async () => {
  const folder = mkdtempSync(join(root, "modules-"))
  const mail = "export const sent = []\nexport const sendMail = async (email) => void sent.push(email)"
  const auth =
    "export const session = { tenantOf: () => 'acme' }\nexport const tenantOf = async () => session.tenantOf()"
  for (const [name, text] of Object.entries({ ...sharedFiles, "auth.ts": auth, "mail.ts": mail })) {
    const linked = text.replace(/(?<=from )"([\w/]+)"/g, (_, name) => JSON.stringify(packages[name]))
    writeFileSync(join(folder, name), linked)
  }
  const load = (name: string) => import(join(folder, name))
  const modules = await Promise.all(["database.ts", "handlers.ts", "listen.ts", "auth.ts", "mail.ts"].map(load))
  return Object.assign({}, ...modules)
}

let app: Awaited<ReturnType<typeof evaluate>>
let errors: Array<Error>
let spies: ReadonlyArray<{ mockRestore(): void }>
const { DATA_DIR, REEFKV_PD } = process.env

beforeEach(async () => {
  errors = []
  spies = [
    spyOn(console, "error").mockImplementation((error) => void errors.push(error)),
    spyOn(console, "log").mockImplementation(() => {})
  ]
  Object.assign(process.env, { DATA_DIR: ":memory:", REEFKV_PD: "" })
  app = await evaluate()
})
afterEach(async () => {
  await app.stop()
  delete globalThis.app
  for (const spy of spies) spy.mockRestore()
  expect(errors).toEqual([])
})
afterAll(() => {
  for (const [name, value] of Object.entries({ DATA_DIR, REEFKV_PD })) {
    if (value === undefined) delete process.env[name]
    else process.env[name] = value
  }
  rmSync(root, { recursive: true })
})

const respond = (lastId?: string, signal?: AbortSignal): Promise<Response> =>
  app.getFeed(new Request("http://app/", { headers: lastId === undefined ? {} : { "last-event-id": lastId }, signal }))
const listen = async (lastId?: string, signal?: AbortSignal) => new Feed(await respond(lastId, signal))

/** Counts what the feeds do with their watches. */
const observeWatches = async () => {
  const db = await app.database()
  const tableOf = db.in.bind(db)
  const seen = { started: 0, changes: 0, ended: 0 }
  async function* counted(watch: AsyncIterable<unknown>) {
    seen.started++
    for await (const change of watch) {
      seen.changes++
      yield change
    }
    seen.ended++
  }
  db.in = (definition) => ({
    watch: (options) => {
      const watch = tableOf(definition).watch(options)
      return Object.assign(counted(watch), { ready: watch.ready })
    }
  })
  return seen
}

test("transactions are serializable", async () => {
  const db = await app.database()
  const bothHaveRead = Promise.withResolvers<void>()
  let reads = 0
  const joinAlone = (own: string, other: string) =>
    db.transaction(async (tx) => {
      const isAlone = (await tx.in(app.users).get(["acme", other])) === undefined
      if (++reads === 2) bothHaveRead.resolve()
      await bothHaveRead.promise
      if (isAlone) await tx.in(app.users).put(["acme", own], { name: own })
    })
  await Promise.all([joinAlone("ada", "bob"), joinAlone("bob", "ada")])
  expect(await db.in(app.users).list().toArray()).toHaveLength(1)
})

test("a feed has only its tenant's changes, and resumes after the last id", async () => {
  const first = await listen()
  const start = await first.next()
  expect(start).toEqual(reset)
  await app.signUp("acme2", "eve@x.org", "Eve")
  await app.signUp("acme", "ada@x.org", "Ada\n\nLovelace")
  const ada = await first.next()
  expect(ada).toEqual(changeOf("ada@x.org", "Ada\n\nLovelace"))
  await first.leave()

  await (await app.database()).in(app.users).delete(["acme", "ada@x.org"])
  expect((await (await listen(ada.id)).next()).data).toEqual({ email: "ada@x.org", user: null })
  expect(await (await listen(start.id)).next()).toEqual(ada)
})

const invalidIds = ["", "junk", "1", ...["", "-1", "1.5", "9".repeat(19), "9".repeat(40)].map((text) => `acme/${text}`)]

test.each(invalidIds)("the id '%s' resets a feed", async (id) => {
  const feed = await listen(id)
  expect(await feed.next()).toEqual(reset)
  await app.signUp("acme", "ada@x.org", "Ada")
  expect(await feed.next()).toEqual(changeOf("ada@x.org", "Ada"))
})

test.each(["Acme", "acme/1", "東\n"])(
  "the tenant %j resumes after its own id, but not after another's",
  async (tenant) => {
    const { id: foreign } = await (await listen()).next()
    app.session.tenantOf = () => tenant
    await app.signUp(tenant, "ada@x.org", "Ada")
    const own = await (await listen(foreign)).next()
    expect(own).toEqual(reset)
    await app.signUp(tenant, "bob@x.org", "Bob")
    expect(await (await listen(own.id)).next()).toEqual(changeOf("bob@x.org", "Bob"))
  }
)

test.each(["revoked", "moved"])("a feed checks its session every 15 seconds, and ends if it was %s", async (fate) => {
  const feed = await listen()
  await feed.next()
  const tenantOf = spyOn(app.session, "tenantOf")
  for (const [round, checks] of [1, 1, 2].entries()) {
    await app.signUp("acme", `${round}@x.org`, "Ada")
    expect(await feed.next()).toEqual(changeOf(`${round}@x.org`, "Ada"))
    expect(tenantOf).toHaveBeenCalledTimes(checks)
    await pause(8_000)
  }
  const revoked = new Error("no session")
  app.session.tenantOf = () => (fate === "moved" ? "other" : Promise.reject(revoked))
  await pause(8_000)
  await app.signUp("acme", "eve@x.org", "Eve")
  expect(await feed.next()).toBeUndefined()
  expect(errors.splice(0)).toEqual(fate === "moved" ? [] : [revoked])
})

test("an idle feed sends comments, and has a timer only while its client waits", async () => {
  const timers = new Set<() => void>()
  using set = spyOn(globalThis, "setInterval").mockImplementation((ring) => timers.add(ring) && ring)
  using _ = spyOn(globalThis, "clearInterval").mockImplementation((ring) => timers.delete(ring))
  const reader = (await respond()).body.getReader()
  const read = async () => new TextDecoder().decode((await reader.read()).value)
  await read()
  expect(await read()).toStartWith("event: reset")
  expect(timers.size).toBe(0)

  const comment = read()
  await pause(100)
  const [ring] = timers
  expect(set).toHaveBeenLastCalledWith(ring, 15_000)
  ring()
  expect(await comment).toBe(":\n\n")
  await reader.cancel()
  expect(ring).not.toThrow()
  await pause(100)
  expect(timers.size).toBe(0)
})

test("a feed that is requested while the server stops ends at once", async () => {
  const { id } = await (await listen()).next()
  globalThis.app.stopping.abort()
  expect(await (await listen(id)).next()).toBeUndefined()
  const fresh = await listen()
  expect([await fresh.next(), await fresh.next()]).toEqual([reset, undefined])
})

test("`listen` replaces an EventSource only if it has given up, and not after its end", () => {
  const sources: Array<FakeSource> = []
  class FakeSource extends EventTarget {
    readonly CLOSED = 2
    readyState = 0
    constructor() {
      super()
      sources.push(this)
    }
    close() {
      this.readyState = this.CLOSED
    }
  }
  const timers = new Set<() => void>()
  using _set = spyOn(globalThis, "setTimeout").mockImplementation((ring) => timers.add(ring) && ring)
  using _clear = spyOn(globalThis, "clearTimeout").mockImplementation((ring) => timers.delete(ring))
  const { EventSource } = globalThis
  globalThis.EventSource = FakeSource
  try {
    const seen: Array<unknown> = []
    const end = app.listen(
      () => seen.push("reset"),
      (change) => seen.push(change)
    )
    sources[0].onerror()
    expect(timers.size).toBe(0)
    sources[0].close()
    sources[0].onerror()
    for (const ring of timers) ring()
    timers.clear()
    sources[1].dispatchEvent(new Event("reset"))
    sources[1].onmessage({ data: '{"user":null}' })
    expect(seen).toEqual(["reset", { user: null }])
    end()
    expect(sources.map(({ readyState }) => readyState)).toEqual([2, 2])

    const endWhileWaiting = app.listen(() => seen.push("late"))
    sources[2].close()
    sources[2].onerror()
    endWhileWaiting()
    expect(timers.size).toBe(0)
  } finally {
    globalThis.EventSource = EventSource
  }
})

test("a tenant's messages are in its group, so that they can be deleted with it", async () => {
  for (const tenant of ["acme", "other"]) await app.signUp(tenant, `ada@${tenant}.org`, "Ada")
  await (await app.database()).in(queue("welcomes", { value: unchecked() })).deleteGroup("acme")
  await app.start()
  await pause(2_000)
  expect(app.sent).toEqual(["ada@other.org"])
})

test("an id that is too old resets a feed", async () => {
  const first = await listen()
  const { id } = await first.next()
  await first.leave()
  await app.signUp("acme", "ada@x.org", "Ada")
  advanceClock(await app.database(), "1h")
  await pause(120_000)
  const feed = await listen(id)
  expect(await feed.next()).toEqual(reset)
  await app.signUp("acme", "bob@x.org", "Bob")
  expect(await feed.next()).toEqual(changeOf("bob@x.org", "Bob"))
})

test("a quiet feed that resumes has a first chunk, with which a server sends the headers", async () => {
  const { id } = await (await listen()).next()
  const { value } = await (await respond(id)).body.getReader().read()
  expect(new TextDecoder().decode(value)).toBe("retry: 1000\n\n")
})

test("a feed takes only the changes that its client reads, and an unread response starts no watch", async () => {
  const seen = await observeWatches()
  await respond()
  const feed = await listen()
  await feed.next()
  for (let i = 0; i < 20; i++) await app.signUp("acme", `${i}@x.org`, "Ada")
  await feed.next()
  await pause(1_000)
  expect(seen).toEqual({ started: 1, changes: 1, ended: 0 })
  for (let i = 1; i < 20; i++) expect(await feed.next()).toEqual(changeOf(`${i}@x.org`, "Ada"))
})

test("a long response ends, and a client that reconnects gets all of a transaction that is longer still", async () => {
  const first = await listen()
  let { id } = await first.next()
  await first.leave()
  const name = "x".repeat(500_000)
  await (await app.database()).transaction(async (tx) => {
    for (let i = 0; i < 24; i++) await tx.in(app.users).put(["acme", `${i}@x.org`], { name })
  })
  await app.signUp("acme", "ada@x.org", "Ada")
  for (const length of [20, 24]) {
    const feed = await listen(id)
    const emails = new Set<string>()
    for (let event = await feed.next(); event !== undefined; event = await feed.next()) {
      id = event.id
      emails.add(event.data.email)
    }
    expect(emails.size).toBe(length)
  }
  expect(await (await listen(id)).next()).toEqual(changeOf("ada@x.org", "Ada"))
})

test("a waiting watch ends when its response is cancelled, when its request is aborted, and at the stop", async () => {
  const seen = await observeWatches()
  const request = new AbortController()
  const feeds = [await listen(), await listen(undefined, request.signal), await listen()]
  for (const feed of feeds) await feed.next()
  const ends = feeds.map((feed) => feed.next())
  for (const [ended, end] of [() => feeds[0].leave(), () => request.abort(), app.stop].entries()) {
    await pause(100)
    expect(seen).toMatchObject({ started: 3, ended })
    await end()
    expect(await ends[ended]).toBeUndefined()
  }
  expect(seen.ended).toBe(3)
})

/** Makes `open` fail until the returned function is called. */
const blockDirectory = () => {
  const file = join(mkdtempSync(join(root, "data-")), "blocked")
  writeFileSync(file, "")
  process.env["DATA_DIR"] = join(file, "app.db")
  return () => {
    rmSync(file)
    mkdirSync(file)
  }
}
const aboutDirectory = expect.objectContaining({ message: expect.stringContaining("blocked") })

test("after a failed open, requests succeed again, and only the newest consumer starts", async () => {
  const unblock = blockDirectory()
  const edit = await evaluate()
  const older = app.start()
  await expect(app.signUp("acme", "ada@x.org", "Ada")).rejects.toThrow("blocked")
  const newer = edit.start()
  expect(await (await listen()).next()).toBeUndefined()
  expect(errors.splice(0)).toContainEqual(aboutDirectory)

  unblock()
  await app.signUp("acme", "ada@x.org", "Ada")
  await Promise.all([older, newer])
  for (let i = 0; i < 4; i++) await app.signUp("acme", `${i}@x.org`, "Ada")
  await pause(2_000)
  expect([app.sent.length, edit.sent.length]).toEqual([0, 5])
  for (const error of errors.splice(0)) expect(error).toEqual(aboutDirectory)
})

test("all evaluations share one SQL copy, which `start` replaces together with the consumer, and `stop` closes", async () => {
  await app.start()
  for (const tenant of ["acme", "other"]) await app.signUp(tenant, "ada@x.org", "Ada")
  expect(await app.countNames("acme")).toEqual([{ name: "Ada", count: 1 }])
  const older = globalThis.app.sql
  const edit = await evaluate()
  await edit.countNames("acme")
  expect(globalThis.app.sql).toBe(older)

  await pause(2_000)
  await edit.start()
  await expect(older`select 1`).rejects.toThrow("closed")
  for (let i = 0; i < 4; i++) await edit.signUp("acme", `${i}@x.org`, "Ada")
  expect(await edit.countNames("acme")).toEqual([{ name: "Ada", count: 5 }])
  await pause(2_000)
  expect([app.sent.length, edit.sent.length]).toEqual([2, 4])
  await app.stop()
  await expect(globalThis.app.sql`select 1`).rejects.toThrow("closed")
})
