import { expect, test } from "bun:test"
import { valueLimits } from "../../src/format/Copier.ts"
import { jobWorld, none, work } from "./jobWorld.ts"

const { nowMs, pause, rows, start, world } = jobWorld()

const letterOf = async (thrown: () => unknown, value = "a") => {
  const { jobs } = start()
  await jobs.send(value)
  const consumer = jobs.consume(() => Promise.reject(thrown()), { attempts: 1 })
  await pause(100)
  await consumer.stop()
  const [letter] = await Array.fromAsync(jobs.dead())
  return letter
}
const firstLines = (texts) => texts.map((text) => text.split("\n")[0])
const fails = () => {
  throw new Error("a getter")
}

test("a dead letter has the stack, the fields and the causes of its error, and its time", async () => {
  function connect() {
    return Object.assign(new Error("connect"), { code: "ECONNREFUSED" })
  }
  const cause = () => new AggregateError([connect(), "timeout"])
  const startMs = await nowMs()
  const letter = await letterOf(() => Object.assign(new TypeError("fetch failed", { cause: cause() }), { status: 502 }))
  expect(letter.error).toBe("TypeError: fetch failed")
  expect(letter.stack).toMatch(/^TypeError: fetch failed { status: 502 }\n +at .*deadLetters.test.ts/)
  expect(firstLines(letter.causes)).toEqual(["AggregateError", 'Error: connect { code: "ECONNREFUSED" }', "timeout"])
  expect(letter.causes[1]).toContain("at connect")
  expect(letter.failedAt.getTime()).toBeWithin(startMs, startMs + 100)
})

test("a plain object shows its fields, but no credentials", async () => {
  const thrown = { status: 402, body: { errors: ["declined"] }, headers: { a: "s3cret" }, user: { apiKey: "s3cret" } }
  const letter = await letterOf(() => thrown)
  expect([letter.error, letter.stack, letter.causes]).toEqual([
    "[object Object]",
    undefined,
    ['{ status: 402, body: { errors: ["declined"] }, headers: [hidden], user: { apiKey: [hidden] } }']
  ])
})

test.each([
  ["https://ada:s3cret@x.org:8/a@b", "https://ada:[hidden]@x.org:8/a@b"],
  ["redis://:s3cret@a,redis://:s3cret@b", "redis://:[hidden]@a,redis://:[hidden]@b"],
  ["smtp://ada@x.org:s3/cr@et@x.org", "smtp://ada@x.org:[hidden]@x.org"],
  [`postgres://ada:${"s3cret".repeat(300)}@x.org`, "postgres://ada:[hidden]@x.org"],
  ["http://x.org:80/@ada http://[::1]:80/@ada ssh://git@x.org:a", undefined]
])("a dead letter shows no password of a URL: %#", async (url, hidden) => {
  const shown = hidden ?? url
  const letter = await letterOf(() => Object.assign(new Error(url, { cause: { urls: [url] } }), { url }))
  expect(firstLines([letter.error, letter.stack, ...letter.causes])).toEqual([
    `Error: ${shown}`,
    `Error: ${shown} { url: "${shown}" }`,
    `{ urls: ["${shown}"] }`
  ])
})

const cyclic = () => {
  const error = new Error("outer")
  return Object.assign(error, { cause: new Error("needle", { cause: error }), self: error })
}
const chain = () => {
  let error = new Error("needle")
  for (let i = 0; i < 500; i++) error = new Error("x".repeat(5_000), { cause: error })
  return error
}
const endless = () => ({
  message: "needle",
  get cause() {
    return endless()
  }
})
const revoked = () => {
  const { proxy, revoke } = Proxy.revocable({}, {})
  revoke()
  return proxy
}
const throwing = { get: fails, enumerable: true }

test.each<[string, () => unknown, string]>([
  ["a cycle", cyclic, "needle"],
  ["a long chain", chain, "needle"],
  ["an endless chain", endless, "needle"],
  ["a huge message", () => new Error("😀".repeat(4e6)), "deadLetters.test.ts"],
  ["many members", () => new AggregateError(Array.from({ length: 5_000 }, () => new Error("needle"))), "needle"],
  ["huge fields", () => ({ bytes: new Uint8Array(1e7), list: new Array(1e7), text: "needle".repeat(1e6) }), "needle"],
  [
    "getters that throw",
    () => Object.defineProperties(new Error("", { cause: "needle" }), { message: throwing, stack: throwing }),
    "needle"
  ],
  ["a revoked proxy", revoked, "cannot be read"],
  ["a lone surrogate", () => ({ "\ud800": "needle\ud800", big: 5n, symbol: Symbol("\ud800") }), "needle"],
  ["a response", () => new Response("", { status: 429 }), "429"],
  ["an error in another field", () => Object.assign(new Error("query"), { original: new Error("needle") }), "needle"],
  ["undefined", () => undefined, "undefined"]
])("%s makes a small dead letter that tells the cause", async (_, thrown, needle) => {
  const text = JSON.stringify(await letterOf(thrown))
  expect(text).toContain(needle)
  expect(text.length).toBeLessThan(45_000)
})

test("a message of the largest size becomes a dead letter with fewer details, and can be resent", async () => {
  const letter = await letterOf(chain, "x".repeat(valueLimits.bytesMax - 4_200))
  expect(letter.causes.at(-1)).toContain("needle")
  expect(await start().jobs.resendAll()).toBe(1)
})

const fillWithDead = async (count: number) => {
  const { db, jobs } = start()
  await db.transaction(async (tx) => {
    for (let i = 0; i < count; i++) await tx.in(work).send(`${i}`, i % 2 === 0 ? { id: `id-${i}` } : {})
  })
  const consumer = jobs.consume(() => Promise.reject(new Error("no")), { attempts: 1, concurrency: 8 })
  await pause(100)
  return { consumer, jobs }
}

test("resendAll sends each letter once and in order, and keeps one whose id is in use", async () => {
  const { consumer, jobs } = await fillWithDead(100)
  await consumer.stop()
  await jobs.send("newer", { id: "id-4", delay: "1h" })
  const counts = await Promise.all([jobs.resendAll(), start().jobs.resendAll()])
  expect([counts[0] + counts[1], await jobs.counts()]).toEqual([99, { ...none, waiting: 99, delayed: 1, dead: 1 }])
  const got = []
  jobs.consume(({ attempt, value }) => got.push(`${value} ${attempt}`))
  await pause(100)
  expect(got).toEqual(Array.from({ length: 100 }, (_, i) => `${i} 1`).toSpliced(4, 1))
})

test("resendAll ends although its messages fail again, and discardAll leaves no row", async () => {
  const { jobs } = await fillWithDead(50)
  expect(await jobs.resendAll()).toBe(50)
  await pause(100)
  expect([await jobs.discardAll(), await jobs.discardAll(), await jobs.resendAll()]).toEqual([50, 0, 0])
  expect(await rows()).toEqual([])
})

test("discardAll leaves the letter of a message that was sent after it began", async () => {
  const { jobs } = await fillWithDead(20)
  let count = 0
  const transaction = async (body, options) => {
    if (++count === 3) await jobs.send("later").then(() => pause(10))
    return world().store.transaction(body, options)
  }
  expect(await world().process({}, { transaction }).in(work).discardAll()).toBe(20)
  expect(await jobs.counts()).toEqual({ ...none, dead: 1 })
})
