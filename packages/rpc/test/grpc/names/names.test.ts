/** A host name that moves to another address. Each test has a name of its own, and servers on two addresses of loopback. */

import { afterAll, expect, spyOn, test } from "bun:test"
import dns from "node:dns"
import { get } from "node:http"
import { health, services } from "@reefkv/wire"
import { Effect } from "effect"
import { scaled } from "../../../../node/src/testing/deadlines.ts"
import { unary } from "../../../src/grpc/Binding.ts"
import { makeGrpcChannel } from "../../../src/grpc/GrpcChannel.ts"
import { listenTcp, makeGrpcServer } from "../../../src/grpc/GrpcServer.ts"
import { GrpcCode } from "../../../src/grpc/GrpcStatus.ts"
import { followRequest } from "../../../src/grpc/names/followName.ts"
import { connectTcp } from "../../../src/grpc/RequestLink.ts"

const [oldAddress, newAddress] = ["127.0.0.1", "127.0.0.2"]
const names = new Map()
const lookups = spyOn(dns.promises, "lookup").mockImplementation(async (name) => [
  { address: await names.get(name)(), family: 4 }
])
afterAll(() => lookups.mockRestore())
const failure = (code) => () => Promise.reject(Object.assign(new Error(code), { code }))

const { Check } = services.Health.methods
const run = (body) => Effect.runPromise(Effect.scoped(Effect.gen(body)))
const ask = (channel, timeoutMs = scaled(60_000)) =>
  Effect.map(channel.unary(Check, health.HealthCheckRequest.create(), { timeoutMs }), ({ status }) => status)
const until = Effect.fnUntraced(function* (channel, status) {
  while ((yield* Effect.orElseSucceed(ask(channel, scaled(500)), () => 0)) !== status) yield* Effect.sleep(20)
  return status
})

/** The server at the old address answers with status 1, the other one with 2. */
const serveBoth = Effect.gen(function* () {
  const serve = (status) =>
    makeGrpcServer({ graceMs: 0, bindings: [unary(Check, (_, reply) => reply.send({ status }))] })
  const [first, second] = [yield* serve(1), yield* serve(2)]
  const sockets = []
  // Other tests use many ports of the old address, so the port must be chosen there.
  const { port } = yield* listenTcp(oldAddress, 0, (socket) => sockets.push(socket) && first.accept(socket))
  yield* second.listen(newAddress, port)
  return { port, sockets }
})

test.concurrent("a channel leaves an address that belongs to another server now", () =>
  run(function* () {
    const { port } = yield* serveBoth
    names.set("reused.test", () => oldAddress)
    const channel = yield* makeGrpcChannel(`reused.test:${port}`)
    expect(yield* ask(channel)).toBe(1)
    names.set("reused.test", () => newAddress)
    expect(yield* until(channel, 2)).toBe(2)
  }))

test.concurrent("a connection with an awaited answer is left only when it is silent", () =>
  run(function* () {
    const { port, sockets } = yield* serveBoth
    names.set("silent.test", () => oldAddress)
    const asked = Promise.withResolvers()
    const awaitedMs = () => {
      asked.resolve()
      return 60_000
    }
    const channel = yield* makeGrpcChannel(`silent.test:${port}`, { awaitedMs })
    yield* until(channel, 1)
    names.set("silent.test", () => newAddress)
    yield* Effect.promise(() => asked.promise)
    expect(yield* ask(channel)).toBe(1)
    sockets[0].removeAllListeners("data")
    expect(yield* until(channel, 2)).toBe(2)
  }))

test.concurrent.each([
  ["disagree", (count) => (count % 3 === 0 ? oldAddress : newAddress)],
  ["forget", failure("ENOTFOUND")]
])("a connection stays while name servers %s", (name, answer) =>
  run(function* () {
    const { port, sockets } = yield* serveBoth
    names.set(name, () => oldAddress)
    const channel = yield* makeGrpcChannel(`${name}:${port}`)
    yield* until(channel, 1)
    let count = 0
    names.set(name, () => answer(++count))
    while (count < (name === "forget" ? 2 : 4)) yield* Effect.sleep(20)
    expect([yield* ask(channel), sockets.length]).toEqual([1, 1])
  })
)

test.concurrent.each([
  ["fails", failure("EAI_AGAIN")],
  ["hangs", () => new Promise(() => {})]
])("a channel connects to the last address while the name server %s", (name, answer) =>
  run(function* () {
    const { port, sockets } = yield* serveBoth
    names.set(name, () => oldAddress)
    const channel = yield* makeGrpcChannel(`${name}:${port}`)
    yield* until(channel, 1)
    names.set(name, answer)
    sockets[0].destroy()
    yield* until(channel, 1)
    expect(sockets.length).toBe(2)
  })
)

test.concurrent("a name without an address fails calls as not started, until it has one", () =>
  run(function* () {
    const { port } = yield* serveBoth
    names.set("late.test", failure("ENOTFOUND"))
    const channel = yield* makeGrpcChannel(`late.test:${port}`)
    const error = yield* Effect.flip(ask(channel))
    expect([error.notStarted, error.message.includes("late.test: ENOTFOUND")]).toEqual([true, true])
    names.set("late.test", () => newAddress)
    yield* until(channel, 2)
  }))

test.concurrent("giving up ends the calls that wait for a connection as not started, and leaves a connection alone", () =>
  run(function* () {
    const { port, sockets } = yield* serveBoth
    const answer = Promise.withResolvers()
    const channel = yield* makeGrpcChannel(`gone.test:${port}`)
    names.set("gone.test", () => {
      setImmediate(() => channel.giveUpConnecting())
      return answer.promise
    })
    const error = yield* Effect.flip(channel.unary(Check, health.HealthCheckRequest.create()))
    expect([error.notStarted, error.message.includes("ETIMEDOUT")]).toEqual([true, true])
    names.set("gone.test", () => oldAddress)
    answer.resolve(oldAddress)
    yield* until(channel, 1)
    const connections = sockets.length
    channel.giveUpConnecting()
    yield* until(channel, 1)
    expect(sockets.length).toBe(connections)
  }))

test.concurrent("the socket of a link is closed when its name has moved", () =>
  run(function* () {
    const { port } = yield* serveBoth
    names.set("link.test", () => oldAddress)
    const socket = yield* connectTcp("link.test", port)
    names.set("link.test", () => newAddress)
    yield* Effect.promise(() => new Promise((resolve) => socket.once("close", resolve)))
    expect((yield* connectTcp("link.test", port)).remoteAddress).toBe(newAddress)
  }))

test.concurrent("an HTTP request to a silent address fails when its name has moved", () =>
  run(function* () {
    const { port } = yield* listenTcp(oldAddress, 0, (socket) => socket.on("error", () => {}))
    names.set("http.test", () => newAddress)
    const lookup = (_name, _options, done) => done(null, [{ address: oldAddress, family: 4 }])
    const request = followRequest(get({ host: "http.test", port, lookup, agent: false }))
    const error = yield* Effect.promise(() => new Promise((resolve) => request.on("error", resolve)))
    expect(error.message).toBe("http.test has another address now")
  }))

test.concurrent("each kind of call on a closed channel ends as not started", async () => {
  const channel = await Effect.runPromise(Effect.scoped(makeGrpcChannel("closed.test:1")))
  const ended = (start) => new Promise((resolve) => start({ message: () => {}, ended: resolve }))
  const errors = await Promise.all([
    Effect.runPromise(Effect.flip(ask(channel))),
    ended((listener) => channel.bidi(Check, listener).write({ service: "" }))
  ])
  expect(errors.map(({ code, notStarted }) => [code, notStarted])).toEqual(Array(2).fill([GrpcCode.cancelled, true]))
})
