/** An address that the cluster advertises and the client cannot reach is named, with the cause and the setting that helps. */
import { expect, test } from "bun:test"
import { createServer, type Socket } from "node:net"
import { GrpcCode, GrpcError } from "@reefkv/rpc"
import { Clock, Effect, Fiber, type Scope } from "effect"
import { TestClock } from "effect/testing"
import { makeNetworkClient } from "../../src/clients/networkClient.ts"
import { storeProblem, unreachableStores } from "../../src/contract/unreachable.ts"
import { judgeNoLeader } from "../../src/pd/noLeader.ts"
import { pdClientOver } from "../../src/pd/PdClient.ts"
import { endAtDeadline, neverSent } from "../../src/routing/callErrors.ts"
import { StoreLinks } from "../../src/store/StoreLinks.ts"
import { clockOfSleeps, turn } from "../clock.ts"
import { type FakeStore, makeFakeCluster, startPd } from "../FakeCluster.ts"

const run = <A, E>(effect: Effect.Effect<A, E, Scope.Scope>) =>
  Effect.runPromise(effect.pipe(Effect.scoped, Effect.provide(TestClock.layer())))
const until = Effect.fnUntraced(function* (isDone: () => boolean) {
  while (!isDone()) yield* turn
})

/** Accepts connections and says nothing. */
const silentServer = Effect.gen(function* () {
  const sockets: Array<Socket> = []
  const server = createServer((socket) => sockets.push(socket.on("error", () => {})))
  yield* Effect.addFinalizer(() =>
    Effect.sync(() => {
      for (const socket of sockets) socket.destroy()
      server.close()
    })
  )
  yield* Effect.callback<void>((resume) => void server.listen(0, "127.0.0.1", () => resume(Effect.void)))
  return { address: `127.0.0.1:${(server.address() as { port: number }).port}`, sockets }
})

for (const options of [{}, { apiVersion: "V1" }] as const) {
  test(`a store that refuses connections, with ${JSON.stringify(options)}`, () =>
    run(
      Effect.gen(function* () {
        const cluster = yield* makeFakeCluster({ stores: 1 })
        const store = cluster.stores.get(1) as FakeStore
        yield* store.stop
        const { raw } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "", ...options })
        const put = yield* Effect.forkChild(Effect.flip(raw.put("k", "v", { timeoutMs: 5 })))
        yield* until(() => Object.keys(raw.stats().retries).length > 0)
        yield* TestClock.adjust(5)
        const { message, reason } = yield* Fiber.join(put)
        expect(reason).toBe("deadline")
        expect(message).toContain(
          `store 1 at ${store.address} refuses connections. If the store runs, set its --server.advertise-addr`
        )
      })
    ))

  test(`a store that is silent, with ${JSON.stringify(options)}`, () =>
    run(
      Effect.gen(function* () {
        const cluster = yield* makeFakeCluster({ stores: 1 })
        const { address, sockets } = yield* silentServer
        ;(cluster.stores.get(1) as FakeStore).address = address
        const { raw } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "", ...options })
        const get = yield* Effect.forkChild(Effect.flip(raw.get("k", { timeoutMs: 100 })))
        yield* until(() => sockets.length > 0)
        yield* TestClock.adjust(100)
        const { message } = yield* Fiber.join(get)
        expect(message).toContain(
          `store 1 at ${address} does not answer. If the store runs, set its --server.advertise-addr`
        )
      })
    ))
}

test("a store that has answered at its address gets no advice about that address", () =>
  run(
    Effect.gen(function* () {
      const cluster = yield* makeFakeCluster({ stores: 1 })
      const store = cluster.stores.get(1) as FakeStore
      const { raw } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "", apiVersion: "V1" })
      yield* raw.get("k")
      yield* store.stop
      const get = yield* Effect.forkChild(Effect.flip(raw.get("k", { timeoutMs: 60_000 })))
      for (let turns = 0; (raw.stats().retries.connectionLost ?? 0) < 3; turns++) {
        yield* turn
        if (turns % 10 === 0) yield* TestClock.adjust(5)
      }
      yield* TestClock.adjust(60_000)
      const { message } = yield* Fiber.join(get)
      expect(message).toContain("The store has answered before: check `reefkv ctl status`")
      expect(message).not.toContain("advertise-addr")
    })
  ))

test("the answers of followers do not hide a leader that cannot be reached", () =>
  run(
    Effect.gen(function* () {
      const cluster = yield* makeFakeCluster()
      const store = cluster.stores.get(1) as FakeStore
      yield* store.stop
      const { raw } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "", apiVersion: "V1" })
      const get = yield* Effect.forkChild(Effect.flip(raw.get("k", { timeoutMs: 21 })))
      yield* until(() => raw.stats().retries.connectionLost !== undefined)
      yield* TestClock.adjust(20)
      yield* until(() => raw.stats().retries.notLeader !== undefined)
      yield* TestClock.adjust(1)
      expect((yield* Fiber.join(get)).message).toContain(`store 1 at ${store.address} refuses connections`)
    })
  ))

test("a scheduler that advertises an address that refuses connections fails the connect", () =>
  run(
    Effect.gen(function* () {
      const cluster = yield* makeFakeCluster({ stores: 1 })
      const leader = cluster.pd?.address ?? ""
      const member = yield* startPd(cluster, { leader })
      yield* cluster.pd?.stop ?? Effect.void
      const { message } = yield* makeNetworkClient({ endpoints: member.address }).pipe(
        Effect.provideService(Clock.Clock, clockOfSleeps()),
        Effect.flip
      )
      expect(message).toContain(
        `${member.address} answers, but its leader at ${leader} refuses connections. If that scheduler runs, set its --server.advertise-addr`
      )
    })
  ))

test("a scheduler that has answered at its address gets no advice about that address", () => {
  const error = new GrpcError({ code: GrpcCode.deadlineExceeded, message: "late" })
  const reports = [{ type: "failed", address: "b:1", error, namedBy: "a:1", hasAnswered: true }]
  expect(judgeNoLeader({ message: "", reports }).message).toBe(
    "a:1 answers, but its leader at b:1 does not answer. That scheduler has answered before: check `reefkv ctl status`, and this client's network"
  )
})

test("of several stores, only one that has never answered gets advice about its address", () => {
  const problems = new Map([1, 2].map((id) => [id, storeProblem(id, `s:${id}`)]))
  expect(unreachableStores(problems, (id) => id === 1)).toMatch(
    /\. Store 1 has answered before: .*\. If store 2 runs, set/
  )
  expect(unreachableStores(problems, () => true)).not.toContain("advertise-addr")
})

test("the reply to a unary call shows that a store has answered", async () => {
  const channel = { unary: () => Effect.succeed({}) }
  const links = new StoreLinks({ storeId: 1, address: "s:1" }, [channel], { defer: (task) => task() })
  expect(links.hasAnswered).toBe(false)
  await run(links.direct.call({}, {}, 1_000))
  expect(links.hasAnswered).toBe(true)
})

const tooLate = new GrpcError({ code: GrpcCode.deadlineExceeded, message: "no answer in time" })

test.each([
  ["is not asked", []],
  ["answers too late", [{ type: "failed", address: "a:1", error: tooLate }]]
])("a last search in which a member %s does not hide its earlier answer", async (_, others) => {
  const error = new GrpcError({ code: GrpcCode.unavailable, message: "connect ECONNREFUSED b:1" })
  const follower = { type: "follower", address: "a:1", leader: "b:1" }
  const refused = { type: "failed", address: "b:1", error }
  const searches = [
    Effect.fail({ message: "", reports: [follower, { ...refused, namedBy: "a:1" }] }),
    Effect.andThen(Effect.sleep(1_000), Effect.fail({ message: "", reports: [refused, ...others] }))
  ]
  const connection = {
    times: { attemptMs: 1_000, patienceMs: 100 },
    clusterId: () => undefined,
    addresses: () => ["b:1", "a:1"],
    hasSeveral: () => true,
    leader: () => searches.shift()
  }
  const { message } = await run(
    pdClientOver(connection, { timeoutMs: 1_000, refusedMs: 1_000 }).pipe(
      Effect.provideService(Clock.Clock, clockOfSleeps()),
      Effect.flip
    )
  )
  expect([searches, message]).toEqual([[], expect.stringContaining("a:1 answers, but its leader at b:1")])
})

test("a call that has used up its time elsewhere does not report the scheduler as unavailable", async () => {
  // The answer is still on its way when the call ends.
  const leader = { channel: { address: "a:1", bidi: () => ({ write() {}, cancel() {} }) } }
  const connection = {
    times: { attemptMs: 1_000 },
    clusterId: () => 1n,
    addresses: () => ["a:1"],
    current: () => leader
  }
  const { reason } = await run(
    Effect.gen(function* () {
      const pd = yield* pdClientOver(connection, { timeoutMs: 1_000, refusedMs: 1_000 })
      const call = yield* Effect.forkChild(Effect.flip(pd.timestamp(0)))
      yield* turn
      yield* TestClock.adjust(1)
      return yield* Fiber.join(call)
    })
  )
  expect(reason).toBe("deadline")
})

test("a host that is not known is named, and a write to it was not sent", () => {
  const error = new GrpcError({ code: GrpcCode.unavailable, message: "Name resolution failed for target dns:s1:20160" })
  expect(storeProblem(1, "s1:20160", error)).toBe("store 1 at s1:20160 is not a known host")
  expect(neverSent(error)).toBe(true)
})

test("proxies of the environment get no connection", () =>
  run(
    Effect.gen(function* () {
      const cluster = yield* makeFakeCluster({ stores: 1 })
      const proxy = yield* silentServer
      for (const name of ["grpc_proxy", "https_proxy", "http_proxy", "no_proxy", "no_grpc_proxy"]) {
        const before = process.env[name]
        process.env[name] = name.startsWith("no") ? "" : `http://${proxy.address}`
        yield* Effect.addFinalizer(() =>
          Effect.sync(() => {
            if (before === undefined) delete process.env[name]
            else process.env[name] = before
          })
        )
      }
      const { raw } = yield* makeNetworkClient({ endpoints: cluster.pd?.address ?? "" })
      yield* raw.put("k", "v")
      expect(proxy.sockets).toEqual([])
    })
  ))

test("the timeout of an embedded store gives no advice about addresses", () => {
  const unreached = new Map([[1, "store 1 at in process does not answer"]])
  const call = { unreached, region: {}, trouble: "", attempts: 1, timeoutMs: 5_000, abandonAttempt: () => true }
  expect(endAtDeadline(call, undefined, true)).toBe("timed out after 5 s (1 attempt): the store did not answer")
})
