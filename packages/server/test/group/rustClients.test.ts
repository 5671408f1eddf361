/** Which leader client-rust is told while a leader stops, in virtual time. */
import { expect, test } from "bun:test"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { makeRustClients } from "../../src/group/RustClients.ts"

const [a, b, c] = [1, 2, 3].map((id) => ({ id, address: `member${id}:2379` }))
const callWith = (headers) => ({ metadata: (name) => headers[name] })
const rust = callWith({ "user-agent": "tonic/0.10" })
const go = callWith({ "user-agent": "grpc-go/1.60" })

const virtually = (body) => () => Effect.gen(body).pipe(Effect.provide(TestClock.layer()), Effect.runPromise)

/** A member that takes A for the leader. `askA` answers its GetMembers calls to A. */
const memberOf = Effect.fnUntraced(function* (self, askA?, members = [a, b, c]) {
  const group = { leader: a }
  const view = { self, leader: () => group.leader, members: () => members }
  const unary = (_method, _request, { headers }) =>
    Effect.map(askA(callWith(headers)), (leader) => ({ leader: leader && { memberId: BigInt(leader.id) } }))
  const clients = yield* makeRustClients({ view }, { channelTo: () => Effect.succeed({ unary }) })
  const transfer = Effect.sync(() => {
    group.leader = b
  })
  return {
    clients,
    ask: (call) => clients.leaderFor(call, Effect.sync(view.leader)),
    /** Returns the time of the transfer. */
    stop: Effect.andThen(Effect.all([clients.beforeTransfer, transfer, clients.afterTransfer]), Clock.currentTimeMillis)
  }
})

test(
  "a stopping leader serves until its last client may reconnect, and later clients get the successor",
  virtually(function* () {
    const leader = yield* memberOf(a)
    const follower = yield* memberOf(c, leader.ask)
    expect(yield* follower.ask(rust)).toBe(a)
    expect(yield* leader.ask(rust)).toBe(a)
    yield* TestClock.adjust(300)
    const stopped = yield* Effect.forkChild(leader.stop)
    yield* TestClock.adjust(300)
    expect(yield* leader.ask(go)).toBe(a)
    const atLeader = yield* Effect.forkChild(leader.ask(rust))
    const atFollower = yield* Effect.forkChild(follower.ask(rust))
    yield* TestClock.adjust(5_000)
    expect(yield* Fiber.join(stopped)).toBe(1_100)
    expect(yield* Fiber.join(atFollower)).toBe(b)
    expect(yield* Fiber.join(atLeader)).toBeUndefined()
    expect(yield* leader.ask(go)).toBe(b)
  })
)

test(
  "a stop does not wait for other clients, in a follower, or in a group of one",
  virtually(function* () {
    const cases = [
      [yield* memberOf(a), go],
      [yield* memberOf(c, () => Effect.succeed(a)), rust],
      [yield* memberOf(a, undefined, [a]), rust]
    ]
    for (const [member, call] of cases) {
      expect(yield* member.ask(call)).toBe(a)
      expect(yield* member.stop).toBe(0)
    }
  })
)

test(
  "a stopping leader without a successor still names itself",
  virtually(function* () {
    const { ask, clients } = yield* memberOf(a)
    yield* Effect.andThen(clients.beforeTransfer, clients.afterTransfer)
    expect(yield* ask(rust)).toBe(a)
  })
)

test(
  "a follower names a leader that it cannot reach, but not one that has resigned",
  virtually(function* () {
    expect(yield* (yield* memberOf(c, () => Effect.fail("unreachable"))).ask(rust)).toBe(a)
    expect(yield* (yield* memberOf(c, () => Effect.undefined)).ask(rust)).toBeUndefined()
  })
)
