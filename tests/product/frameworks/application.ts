/** The application of docs/guide/frameworks.md, and what it must do in each framework. */
import { expect } from "bun:test"
import { readFileSync } from "node:fs"
import { join } from "node:path"
import { awaitCondition, freeAddresses } from "@reefkv/node/testing"
import { accepts, allParts, ask, expectClosed, makeMailServer, newDirectory, partsOf } from "./checks.ts"
import { changeOf, Feed, reset } from "./Feed.ts"
import { chapterFiles, edited, sharedFiles } from "./guide.ts"
import { buildTimeoutMs, call, type Files, type Server, type Workshop } from "./Workshop.ts"

type Command = ReadonlyArray<string>

/**
 * The files of a chapter, with the shared modules and probe.js in `folder`. The recipe's forced exit would hide a
 * server that does not stop, so it only happens in a test that sets GRACE_MS.
 */
export const applicationFiles = (chapter: string, folder: string): Files => {
  const modules = {
    ...sharedFiles,
    "database.ts": edited(sharedFiles["database.ts"], "8_000", "Number(process.env.GRACE_MS ?? 3_600_000)"),
    "probe.js": readFileSync(join(import.meta.dir, "probe.js"), "utf8")
  }
  const moved = Object.entries(modules).map(([name, text]) => [join(folder, name), text])
  return { ...chapterFiles(chapter), ...Object.fromEntries(moved) }
}

/** Builds the application, and checks that the build opens no database. Returns what the build has printed. */
export const build = async (workshop: Workshop, command: Command): Promise<string> => {
  const printed = await workshop.build(command, { DATA_DIR: join(workshop.folder, "opened-by-build") })
  expect(workshop.has("opened-by-build")).toBe(false)
  return printed
}

/** Like a browser, it accepts compression and keeps its connection. */
const listen = async ({ address }: Server, lastId?: string) => {
  const connection = new AbortController()
  const headers = { "accept-encoding": "gzip", ...(lastId !== undefined && { "last-event-id": lastId }) }
  const response = await fetch(`http://${address}/api/feed`, { headers, signal: connection.signal })
  return Object.assign(new Feed(response), { disconnect: () => connection.abort() })
}

const signUp = (server: Server, email: string, name: string) => call(server, "/api/users", { email, name })

const awaitWatches = (workshop: Workshop, server: Server, count: number) =>
  awaitCondition(`${count} watches`, async () => (await ask(workshop, server, "watches")) === count || undefined)

export interface Expectations {
  /** False for a framework whose server accepts requests until its process ends. */
  readonly closesPort?: boolean
  /** Gets a server whose database has the user Ada. */
  readonly whileRunning?: (server: Server) => Promise<void>
}

/** Stops the server during a job and with an open feed. After a restart, the feed resumes and SQL finds the users. */
const livesThroughRestart = async (workshop: Workshop, command: Command, expectations: Expectations) => {
  using mail = makeMailServer()
  const env = { DATA_DIR: newDirectory(workshop), MAIL_URL: mail.url }
  const first = await workshop.serve(command, env)
  const feed = await listen(first)
  expect(await feed.next()).toEqual(reset)
  await signUp(first, "ada@x.org", "Ada")
  const ada = await feed.next()
  expect(ada).toEqual(changeOf("ada@x.org", "Ada"))
  expect(await call(first, "/api/users")).toEqual([{ name: "Ada", count: 1 }])
  await signUp(first, "slow@x.org", "Slow")
  const slow = await feed.next()
  await awaitCondition("both mails are being sent", () => mail.received[1])
  first.process.signal("SIGTERM")
  expect(await feed.next()).toBeUndefined()
  // A process manager can signal both the server and a parent that forwards signals.
  first.process.signal("SIGTERM")
  if (expectations.closesPort !== false) {
    await awaitCondition("the server has closed its port", async () => ((await accepts(first)) ? undefined : true))
  }
  expect(first.process.isRunning()).toBe(true)
  mail.release()
  await expectClosed(first)

  const second = await workshop.serve(command, env)
  expect(await ask(workshop, second, "messages")).toBe(0)
  expect(await ask(workshop, second, "observe")).toBe("observing")
  const [resumed, quiet, invalid] = await Promise.all([ada.id, slow.id, "junk"].map((id) => listen(second, id)))
  expect(await resumed.next()).toEqual(changeOf("slow@x.org", "Slow"))
  expect(await invalid.next()).toEqual(reset)
  await awaitWatches(workshop, second, 3)
  for (const one of [resumed, quiet, invalid]) one.disconnect()
  await awaitWatches(workshop, second, 0)
  expect(await call(second, "/api/users")).toHaveLength(2)
  await expectations.whileRunning?.(second)
  expect(await partsOf(workshop, second)).toEqual(allParts)
  second.process.signal("SIGTERM")
  await expectClosed(second)
  expect(mail.received).toEqual(["ada@x.org", "slow@x.org"])
}

/** Starts two servers before their cluster. One is stopped while it waits, and the other begins to work. */
const waitsForCluster = async (workshop: Workshop, command: Command) => {
  using mail = makeMailServer()
  const [address = ""] = freeAddresses(1)
  const env = { REEFKV_PD: address, MAIL_URL: mail.url }
  const [stopped, server] = await Promise.all([workshop.serve(command, env), workshop.serve(command, env)])
  const fails = async (one: Server) => {
    const [response, feed] = await Promise.all([fetch(`http://${one.address}/api/users`), listen(one)])
    expect([response.status, await feed.next()]).toEqual([500, undefined])
  }
  await Promise.all([fails(stopped), fails(server)])
  const closed = { signal: undefined, lines: expect.arrayContaining(["the database is closed"]) }
  expect(await stopped.process.stop()).toMatchObject(closed)

  const cluster = workshop.spawn(["node_modules/.bin/reefkv", "start", "--port", address.split(":")[1]])
  await cluster.waitForLine(/connect\("/)
  expect(await awaitCondition("the server has connected", () => call(server, "/api/users"))).toEqual([])
  const feed = await listen(server)
  expect(await feed.next()).toEqual(reset)
  await signUp(server, "ada@x.org", "Ada")
  expect(await feed.next()).toEqual(changeOf("ada@x.org", "Ada"))
  expect(await call(server, "/api/users")).toEqual([{ name: "Ada", count: 1 }])
  expect(await awaitCondition("the consumer has started", () => mail.received[0])).toBe("ada@x.org")
  expect(await server.process.stop()).toMatchObject(closed)
  await cluster.stop()
}

/** Runs a built application with a directory, and with a cluster that starts late. */
export const works = async (workshop: Workshop, command: Command, expectations: Expectations = {}) => {
  await livesThroughRestart(workshop, command, expectations)
  await waitsForCluster(workshop, command)
}

/**
 * Edits database.ts in `folder` twice under the dev server. `replacesConsumer` is false for a framework that does not
 * call `start` again.
 */
export const survivesEdits = async (workshop: Workshop, command: Command, folder: string, replacesConsumer = true) => {
  using mail = makeMailServer()
  const path = join(folder, "database.ts")
  const original = workshop.read(path)
  const save = (version: number) => {
    const marked = edited(original, "sendMail(value.email)", `sendMail("${version} " + value.email)`)
    const selected = edited(marked, "select name,", `select ${version} as version, name,`)
    workshop.write({ [path]: edited(selected, "name: z.string()", `$&, plan${version}: z.string().default("free")`) })
  }
  save(1)
  const server = await workshop.serve(command, { DATA_DIR: newDirectory(workshop), MAIL_URL: mail.url })
  await awaitCondition("the server answers", () => call(server, "/api/users"), buildTimeoutMs)
  await signUp(server, "first@x.org", "Ada")
  const expected = [await awaitCondition("the first mail", () => mail.received[0])]
  let resources: unknown
  for (const version of [1, 2, 3]) {
    if (version > 1) save(version)
    const isLoaded = async () => (await call(server, "/api/users"))[0].version === version || undefined
    await awaitCondition(`version ${version} is loaded`, isLoaded, buildTimeoutMs)
    const feed = await listen(server)
    expect(await feed.next()).toEqual(reset)
    for (let i = 0; i < 4; i++) {
      const email = `${version}.${i}@x.org`
      await signUp(server, email, "Ada")
      expect((await feed.next()).data).toMatchObject({ email, user: { [`plan${version}`]: "free" } })
      expected.push(`${replacesConsumer ? version : 1} ${email}`)
    }
    feed.disconnect()
    await awaitCondition("all mails", () => mail.received[expected.length - 1])
    expect(await call(server, "/api/users")).toEqual([{ version, name: "Ada", count: expected.length }])
    const now = await ask(workshop, server, "resources")
    resources ??= now
    expect(now).toEqual({ listeners: expect.any(Number), threads: expect.any(Number), ...resources })
  }
  await (await listen(server)).next()
  await server.process.stop()
  expect(mail.received.toSorted()).toEqual(expected.toSorted())
  workshop.write({ [path]: original })
}
