/** The dashboard's port over sockets, with a real scheduler that gets its heartbeats from the test. */
import { describe, expect, spyOn, test } from "bun:test"
import { connect } from "node:net"
import { MemoryEngine } from "@reefkv/engine-memory"
import { SchedulerService, type SchedulerServiceShape } from "@reefkv/scheduler"
import { metapb, pdpb } from "@reefkv/wire"
import { Context, Effect, Fiber, Layer, Queue } from "effect"
import type { LiveMessage } from "../../src/contract/dashboard.ts"
import { makeLiveFeed } from "../../src/dashboard/LiveFeed.ts"
import { Traffic } from "../../src/dashboard/Traffic.ts"
import { makeProcessEvents } from "../../src/events/ProcessEvent.ts"
import { eventStream, messageText } from "../../src/port/eventStream.ts"
import { HTTP_STREAM_UNREAD_BYTES_MAX, type HttpStream, makeHttpServer } from "../../src/port/HttpServer.ts"
import { listen } from "../../src/port/OnePort.ts"
import { SchedulerServer, layer as schedulerLayer } from "../../src/schedulerServer.ts"
import { region, store } from "../pd/memoryScheduler.ts"
import { run } from "../support/store.ts"

const heartbeat = (scheduler: SchedulerServiceShape, one: metapb.Region, keys: number) =>
  scheduler.regionHeartbeat(
    pdpb.RegionHeartbeatRequest.create({
      region: one,
      leader: one.peers[0],
      term: 6,
      approximateSize: 1,
      approximateKeys: keys
    })
  )

const start = Effect.gen(function* () {
  const files = new Map([["index.html", { type: "text/html", body: new TextEncoder().encode("<!doctype html>") }]])
  const context = yield* Layer.build(
    schedulerLayer({ host: "127.0.0.1", port: 0, dashboard: { files: () => Promise.resolve(files) } }).pipe(
      Layer.provide(MemoryEngine.layer())
    )
  )
  const scheduler = Context.get(context, SchedulerService)
  const whole = region(2, "", "")
  yield* scheduler.bootstrap(metapb.Store.create({ ...store(1), statusAddress: "" }), whole)
  yield* heartbeat(scheduler, whole, 1)
  const { address } = Context.get(context, SchedulerServer)
  return { scheduler, whole, address, url: `http://${address}/dashboard` }
})

/** A page: the messages that it receives, with their ids. */
const openPage = Effect.fnUntraced(function* (url: string, lastId?: string) {
  const messages = yield* Queue.unbounded<{ readonly id: string; readonly message: LiveMessage }>()
  const abort = new AbortController()
  const response = yield* Effect.promise(() =>
    fetch(`${url}/api/live`, {
      signal: abort.signal,
      headers: lastId === undefined ? {} : { "last-event-id": lastId }
    })
  )
  expect(response.headers.get("content-type")).toBe("text/event-stream")
  expect(response.headers.get("access-control-allow-origin")).toBeNull()
  const read = async () => {
    let text = ""
    const decoder = new TextDecoder()
    for await (const chunk of response.body ?? []) {
      text += decoder.decode(chunk, { stream: true })
      const parts = text.split("\n\n")
      text = parts.pop() ?? ""
      for (const part of parts) {
        const [, id = "", data = ""] = /^id: (.+)\ndata: (.+)$/.exec(part) ?? []
        if (data !== "") Queue.offerUnsafe(messages, { id, message: JSON.parse(data) })
      }
    }
  }
  const reading = yield* Effect.forkScoped(Effect.ignore(Effect.tryPromise(read)))
  return {
    next: Queue.take(messages),
    close: Effect.andThen(
      Effect.sync(() => abort.abort()),
      Fiber.await(reading)
    )
  }
})
type Page = Effect.Success<ReturnType<typeof openPage>>

/** The next message with a change of regions. Others, such as a problem that is over, may come before. */
const nextRegions = (page: Page) =>
  Effect.gen(function* () {
    for (;;) {
      const { id, message } = yield* page.next
      if (message.type === "state") throw new Error("the page got the whole state again")
      if (message.change.regions !== undefined) return { id, regions: message.change.regions }
    }
  })

describe("GET /dashboard/api/live", () => {
  test("a page gets a rate of 0 when a busy region stops reporting", () =>
    run(
      Effect.gen(function* () {
        const { scheduler, whole } = yield* start
        let nowMs = 0
        const traffic = new Traffic(() => nowMs)
        scheduler.observeRegions((one, replaced) => traffic.onRegion(one, replaced))
        const feed = yield* makeLiveFeed(scheduler, makeProcessEvents(Date.now), traffic)
        const rates = yield* Queue.unbounded<string>()
        const write = (text: string) => Queue.offerAllUnsafe(rates, text.match(/(?<="writeKeysRate":)\d+/g) ?? [])
        const { body } = yield* feed.open({ headers: {}, query: new URLSearchParams() })
        const close = body({ write, end: () => {} })
        yield* Effect.addFinalizer(() => Effect.sync(close))
        expect(yield* Queue.take(rates)).toBe("0")
        yield* heartbeat(scheduler, whole, 1)
        nowMs = 2_000
        const load = { keysWritten: 8_000, interval: { startTimestamp: 0, endTimestamp: 2 } }
        yield* scheduler.regionHeartbeat(
          pdpb.RegionHeartbeatRequest.create({ region: whole, leader: whole.peers[0], term: 6, ...load })
        )
        expect(yield* Queue.take(rates)).toBe("4000")
        nowMs = 6_000
        expect(yield* Queue.take(rates)).toBe("0")
      })
    ))

  test("the state, then changes; a page that comes back gets what it missed, and nothing twice", () =>
    run(
      Effect.gen(function* () {
        const { scheduler, url, whole } = yield* start
        const page = yield* openPage(url)
        const first = yield* page.next
        if (first.message.type !== "state") throw new Error("the first message is no state")
        expect(first.message.state).toMatchObject({ regions: [{ id: 2, keys: 1 }], stores: [{ id: 1 }], replicas: 3 })
        yield* heartbeat(scheduler, whole, 2)
        const second = yield* nextRegions(page)
        expect(second.regions).toMatchObject([{ id: 2, keys: 2 }])

        // The other page is there all the time, and shows when the missed change has been made.
        const other = yield* openPage(url)
        const { message } = yield* other.next
        expect(message.type === "state" && message.state.events.map(({ type }) => type)).toContain(
          "ClusterBootstrapped"
        )
        yield* page.close
        yield* heartbeat(scheduler, whole, 3)
        yield* nextRegions(other)
        const again = yield* openPage(url, second.id)
        expect((yield* nextRegions(again)).regions).toMatchObject([{ id: 2, keys: 3 }])
        yield* heartbeat(scheduler, whole, 4)
        expect((yield* nextRegions(again)).regions).toMatchObject([{ id: 2, keys: 4 }])
      })
    ))

  test("a page gets a ping every 2 s, so that it can tell a quiet scheduler from a frozen one", () =>
    run(
      Effect.gen(function* () {
        const { scheduler } = yield* start
        const feed = yield* makeLiveFeed(scheduler, makeProcessEvents(Date.now), new Traffic(Date.now))
        const { body } = yield* feed.open({ headers: {}, query: new URLSearchParams() })
        const written = []
        const intervals = spyOn(globalThis, "setInterval")
        const close = body({ write: (text) => written.push(text), end: () => {} })
        const [[ping, intervalMs]] = intervals.mock.calls
        intervals.mockRestore()
        ping()
        close()
        expect([intervalMs, written.at(-1)]).toEqual([2_000, ":\n\n"])
      })
    ))

  test("with `once`, a response ends after the state, or after the changes since an id", () =>
    run(
      Effect.gen(function* () {
        const { scheduler, url, whole } = yield* start
        const once = (headers) => Effect.promise(async () => (await fetch(`${url}/api/live?once`, { headers })).text())
        const first = yield* once({})
        const [, id] = /^id: (\d+)\ndata: {"type":"state".*\n\n$/.exec(first)
        yield* heartbeat(scheduler, whole, 77)
        const changes = yield* Effect.repeat(Effect.delay(once({ "last-event-id": id }), 50), {
          until: (text) => text.includes('"keys":77')
        })
        expect(changes).toStartWith(`id: ${Number(id) + 1}\ndata: {"type":"change"`)
      })
    ))

  test("a page with an id that is not known gets the state", () =>
    run(
      Effect.gen(function* () {
        const { url } = yield* start
        for (const id of ["1", "99999999999999999", "abc"]) {
          const page = yield* openPage(url, id)
          expect((yield* page.next).message.type).toBe("state")
        }
      })
    ))
})

test("a client that does not read its stream is disconnected, and the server keeps little for it", () =>
  run(
    Effect.gen(function* () {
      const streams = yield* Queue.unbounded<HttpStream>()
      const closed = yield* Queue.unbounded<string>()
      const http = yield* makeHttpServer(() =>
        Effect.succeed(
          eventStream((stream) => {
            Queue.offerUnsafe(streams, stream)
            return () => Queue.offerUnsafe(closed, "closed")
          })
        )
      )
      const { port } = yield* listen({
        host: "127.0.0.1",
        port: 0,
        onHttp: http.accept,
        onGrpc: (socket) => socket.end()
      })
      const socket = connect(port, "127.0.0.1")
      yield* Effect.addFinalizer(() => Effect.sync(() => socket.destroy()))
      socket.write("GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
      socket.pause()
      const stream = yield* Queue.take(streams)
      const message = messageText({ id: 1, data: "x".repeat(HTTP_STREAM_UNREAD_BYTES_MAX / 8) })
      let written = 0
      // Until the connection is closed. The kernel takes some megabytes of its own.
      while ((yield* Queue.size(closed)) === 0) {
        stream.write(message)
        expect(++written).toBeLessThan(1_000)
        yield* Effect.promise(() => new Promise((resolve) => setImmediate(resolve)))
      }
      expect(written).toBeGreaterThan(8)
    })
  ))

describe("requests of other origins", () => {
  const post = (url: string, headers: Readonly<Record<string, string>>, body = '{"action":"keepStore","storeId":1}') =>
    Effect.promise(async () => {
      const response = await fetch(`${url}/api/actions`, { method: "POST", headers, body })
      return { status: response.status, text: await response.text() }
    })
  const json = { "content-type": "application/json" }

  test("a page of another origin, or one that is no JSON, is refused", () =>
    run(
      Effect.gen(function* () {
        const { address, url } = yield* start
        expect((yield* post(url, { ...json, origin: "http://example.com" })).status).toBe(403)
        expect((yield* post(url, { "content-type": "text/plain" })).text).toContain("must be application/json")
        // A name of an attacker that points to this machine.
        const renamed = yield* post(url, { ...json, host: "example.com", origin: "http://example.com" })
        expect(renamed).toMatchObject({ status: 403, text: expect.stringContaining("is not known") })
        const operators = `http://${address}/pd/api/v1/operators`
        const form = { method: "POST", headers: { origin: "http://example.com" }, body: "{}" }
        expect((yield* Effect.promise(() => fetch(operators, form))).status).toBe(403)
        const own = yield* post(url, { ...json, origin: `http://${address}` })
        expect({ ...own, text: JSON.parse(own.text) }).toMatchObject({
          status: 200,
          text: { text: "Store 1 stays, and gets replicas again." }
        })
      })
    ))
})

test("the page's files: index, policy, etag, and a sentence for what is not there", () =>
  run(
    Effect.gen(function* () {
      const { url } = yield* start
      const get = (path: string, headers: Readonly<Record<string, string>> = {}) =>
        Effect.promise(() => fetch(`${url}${path}`, { headers }))
      const page = yield* get("")
      expect(page.url).toBe(`${url}/`)
      expect(page.headers.get("content-security-policy")).toStartWith("default-src 'self';")
      expect(yield* Effect.promise(() => page.text())).toBe("<!doctype html>")
      const etag = page.headers.get("etag") ?? ""
      expect((yield* get("/", { "if-none-match": etag })).status).toBe(304)
      expect((yield* get("/missing.js")).status).toBe(404)
      expect(yield* Effect.promise(async () => (await get("/api/missing").pipe(Effect.runPromise)).json())).toEqual({
        error: "unknown path /dashboard/api/missing"
      })
    })
  ))
