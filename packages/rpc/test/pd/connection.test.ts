/** The search for the leader among fake members, on virtual time. */
import { expect, test } from "bun:test"
import { pdpb } from "@reefkv/wire"
import { Clock, Effect, Fiber } from "effect"
import { TestClock } from "effect/testing"
import { GrpcCode, GrpcError } from "../../src/grpc/GrpcStatus.ts"
import { foreignMember } from "../../src/pd/NoLeader.ts"
import { defaultPdTimes, makePdConnection } from "../../src/pd/PdConnection.ts"

const { attemptMs, patienceMs, refreshMs } = defaultPdTimes
const [a, b, c] = ["a:1", "b:1", "c:1"]

/** All members give the same answer, unless `own` has other fields for one. */
class Group {
  members = [a, b, c]
  leader = a
  own = {}
  asked = []
  open = new Set()

  connect = (address) =>
    Effect.acquireRelease(
      Effect.sync(() => {
        this.open.add(address)
        const unary = ({ name }, _request, { headers, timeoutMs }) =>
          name === "GetMembers" || headers === undefined ? this.answer(address, timeoutMs) : this.forward(headers)
        return { address, unary }
      }),
      () => Effect.sync(() => this.open.delete(address))
    )

  /** True if followers can reach the leader. */
  forwards = false
  forward(headers) {
    return this.forwards && headers["pd-forwarded-host"] === `http://${this.leader}`
      ? Effect.succeed("forwarded")
      : Effect.fail(new GrpcError({ code: GrpcCode.unavailable, message: "not leader" }))
  }

  answer(address, timeoutMs) {
    this.asked.push(address)
    const { clusterId = 7n, delayMs = 1, isDead, leader, members } = { ...this, ...this.own[address] }
    if (isDead) return Effect.fail(new GrpcError({ code: GrpcCode.unavailable, message: "ECONNREFUSED" }))
    if (delayMs > timeoutMs) {
      return Effect.delay(Effect.fail(new GrpcError({ code: GrpcCode.deadlineExceeded, message: "late" })), timeoutMs)
    }
    const member = (one) => pdpb.Member.create({ memberId: BigInt(one.charCodeAt(0)), clientUrls: [`http://${one}`] })
    const response = { header: { clusterId }, members: members.map(member), leader: leader && member(leader) }
    return Effect.delay(Effect.succeed(pdpb.GetMembersResponse.create(response)), delayMs)
  }
}
const dead = { isDead: true }
const silent = { delayMs: Number.POSITIVE_INFINITY }

/** The result, with the virtual time that it took. */
const timed = Effect.fnUntraced(function* (effect) {
  const startMs = yield* Clock.currentTimeMillis
  const fiber = yield* Effect.forkChild(Effect.zip(effect, Clock.currentTimeMillis))
  while (fiber.pollUnsafe() === undefined) yield* TestClock.adjust(patienceMs)
  const [value, endMs] = yield* Fiber.join(fiber)
  return { value, ms: endMs - startMs }
})

const withGroup = (name, endpoints, body, options = {}) =>
  test(name, () =>
    Effect.gen(function* () {
      const group = new Group()
      const pd = yield* makePdConnection({ endpoints, connect: group.connect, ...options })
      const find = Effect.map(timed(pd.leader()), ({ value, ms }) => ({ at: value.channel.address, leader: value, ms }))
      const fail = Effect.map(timed(Effect.flip(pd.leader())), ({ value }) => value)
      yield* Effect.gen(() => body({ group, pd, find, fail }))
    }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
  )

withGroup(
  "a follower names the leader, which is asked next and then kept",
  [`http://${b}/`],
  function* ({ find, group }) {
    group.leader = c
    const { at, leader } = yield* find
    expect([at, leader.header.clusterId]).toEqual([c, 7n])
    yield* find
    expect(group.asked).toEqual([b, c])
  }
)

withGroup(
  "the first search does not wait for a silent address that the others list as a member",
  [a, b],
  function* ({ find, group }) {
    group.own[a] = silent
    group.leader = c
    expect(yield* find).toMatchObject({ at: c, ms: patienceMs + 2 })
  }
)

withGroup("a dead first address costs no time", [a, b], function* ({ find, group }) {
  group.own[a] = dead
  group.leader = b
  expect(yield* find).toMatchObject({ at: b, ms: 1 })
})

withGroup(
  "concurrent callers share one search, which outlives the caller that began it",
  [a],
  function* ({ group, pd }) {
    group.own[a] = { delayMs: 50 }
    const first = yield* Effect.forkChild(pd.leader(), { startImmediately: true })
    const others = yield* Effect.forkChild(Effect.all([pd.leader(), pd.leader()], { concurrency: 2 }))
    yield* Fiber.interrupt(first)
    expect((yield* timed(Fiber.join(others))).value.map(({ channel }) => channel.address)).toEqual([a, a])
    expect(group.asked).toEqual([a])
  }
)

withGroup(
  "after a leader change the new one is found, and the old one is replaced",
  [a],
  function* ({ find, group, pd }) {
    const { leader } = yield* find
    const replaced = yield* Effect.forkChild(leader.replaced)
    pd.lose(leader)
    expect((yield* find).leader).toBe(leader)
    expect(replaced.pollUnsafe()).toBeUndefined()
    group.leader = c
    pd.lose(leader)
    expect((yield* find).at).toBe(c)
    yield* Fiber.join(replaced)
    // A late failure of a call to the old leader says nothing about the new one.
    pd.lose(leader)
    expect(pd.current().channel.address).toBe(c)
  }
)

withGroup("a follower that still names the old leader is not believed", [b], function* ({ find, group }) {
  group.own[b] = { leader: a }
  group.leader = c
  expect((yield* find).at).toBe(c)
  expect(group.asked).toEqual([b, a, c])
})

withGroup("members that name each other, or no leader, are asked once", [a], function* ({ fail, group }) {
  group.own = { [a]: { leader: b }, [b]: { leader: a }, [c]: { leader: undefined } }
  expect((yield* fail).message).toBe(
    `${a}: takes ${b} for the leader; ${b}: takes ${a} for the leader; ${c}: has no leader`
  )
  expect(group.asked).toEqual([a, b, c])
})

withGroup("a silent member delays a search only by the patience", [a], function* ({ find, group, pd }) {
  pd.lose((yield* find).leader)
  group.own[b] = silent
  group.leader = c
  expect(yield* find).toMatchObject({ at: c, ms: patienceMs + 1 })
})

withGroup(
  "while the old leader is silent, the others are asked again until they have elected one",
  [a],
  function* ({ find, group, pd }) {
    pd.lose((yield* find).leader)
    group.own[a] = silent
    yield* Effect.forkChild(
      Effect.delay(
        Effect.sync(() => Object.assign(group, { leader: c })),
        1_000
      )
    )
    const { at, ms } = yield* find
    expect(at).toBe(c)
    expect(ms).toBeLessThan(1_000 + 2 * patienceMs)
  }
)

withGroup(
  "a leader that cannot be reached is reported with the member that named it",
  [b],
  function* ({ fail, group }) {
    group.members = [a, b]
    group.own[a] = silent
    const { reports } = yield* fail
    expect(reports).toMatchObject([{ type: "follower" }, { type: "failed", address: a, namedBy: b }])
    expect(group.asked.length).toBeLessThanOrEqual(2 + attemptMs / patienceMs)
  }
)

withGroup("a leader that has answered earlier is reported as such", [b], function* ({ fail, find, group, pd }) {
  yield* find
  group.own[a] = group.own[c] = { isDead: true }
  pd.lose(pd.current())
  const { reports } = yield* fail
  expect(reports.filter(({ hasAnswered }) => hasAnswered)).toMatchObject([{ address: a, namedBy: b }])
})

withGroup(
  "a leader that only its followers can reach is called through one, until it answers itself",
  [b],
  function* ({ find, group, pd }) {
    group.forwards = true
    group.own[a] = silent
    const { at, leader } = yield* find
    expect([at, yield* leader.channel.unary({ name: "GetRegion" }, {}, {})]).toEqual([c, "forwarded"])
    yield* TestClock.adjust(2 * refreshMs)
    expect(pd.current()).toBe(leader)
    group.own = {}
    yield* TestClock.adjust(2 * refreshMs)
    expect(pd.current().channel.address).toBe(a)
  }
)

withGroup("each caller waits only until its own deadline", [a], function* ({ group, pd }) {
  group.own[a] = silent
  const first = yield* Effect.forkChild(timed(Effect.flip(pd.leader(1_000))), { startImmediately: true })
  const second = yield* Effect.forkChild(Effect.zip(Effect.flip(pd.leader(300)), Clock.currentTimeMillis))
  expect((yield* Fiber.join(first)).ms).toBe(1_000)
  expect((yield* Fiber.join(second))[1]).toBe(300)
})

withGroup(
  "a quiet connection learns members that join, and forgets those that leave",
  [a],
  function* ({ find, group, pd }) {
    group.members = [a]
    yield* find
    group.members = [a, b, c]
    yield* TestClock.adjust(refreshMs + 1)
    group.own[a] = dead
    group.leader = b
    yield* TestClock.adjust(refreshMs + 10)
    expect(pd.current().channel.address).toBe(b)
    group.members = [c, "d:1"]
    group.leader = c
    yield* TestClock.adjust(refreshMs + 10)
    expect(pd.addresses().toSorted()).toEqual([a, c, "d:1"])
    expect([...group.open].sort()).toEqual([a, c])
  }
)

withGroup(
  "a call to a silent leader ends when another member leads, long before its timeout",
  [a],
  function* ({ find, group, pd }) {
    const { leader } = yield* find
    group.own[a] = silent
    group.leader = b
    const { ms, value } = yield* timed(
      Effect.flip(leader.channel.unary({ name: "GetRegion" }, {}, { timeoutMs: attemptMs }))
    )
    expect(value.message).toBe("another scheduler is the leader")
    expect(ms).toBeLessThan(1_500)
    expect(pd.current().channel.address).toBe(b)
  }
)

withGroup("the only member is asked once per interval", [a], function* ({ find, group }) {
  group.members = [a]
  yield* find
  yield* TestClock.adjust(refreshMs + 10)
  expect(group.asked).toEqual([a, a])
})

withGroup(
  "a member of another cluster is ignored, with its member list",
  [a, "x:1"],
  function* ({ fail, find, group, pd }) {
    group.own["x:1"] = { clusterId: 8n, members: ["x:1", "y:1"], leader: "x:1" }
    // The first address decides which cluster is meant, although it is the slower one.
    group.own[a] = { delayMs: 10 * patienceMs }
    pd.lose((yield* find).leader)
    Object.assign(group.own, { [a]: dead, [b]: dead, [c]: { leader: undefined } })
    expect(foreignMember(yield* fail)).toBeUndefined()
    group.own[c] = dead
    expect(foreignMember(yield* fail)).toEqual({ type: "foreign", address: "x:1", clusterId: 8n })
    expect(pd.addresses()).not.toContain("y:1")
    group.own[c] = { leader: c }
    expect((yield* find).at).toBe(c)
  }
)

withGroup(
  "a connection that is told its cluster accepts no other as the first",
  [a],
  function* ({ fail }) {
    expect((yield* fail).message).toBe(`${a} belongs to cluster 7`)
  },
  { clusterId: 9n }
)

withGroup(
  "on request the only member is used where it answered, until there are more",
  ["alias:1"],
  function* ({ find, group, pd }) {
    group.members = [a]
    expect((yield* find).at).toBe("alias:1")
    group.members = [a, b, c]
    yield* TestClock.adjust(refreshMs + 10)
    expect(pd.current().channel.address).toBe(a)
  },
  { staysWithSoleMember: true }
)

test("closing the scope fails a caller that waits, and closes the channels", () =>
  Effect.gen(function* () {
    const group = new Group()
    group.own[a] = silent
    const waiting = yield* Effect.scoped(
      Effect.flatMap(makePdConnection({ endpoints: [a], connect: group.connect }), (pd) =>
        Effect.forkChild(Effect.flip(pd.leader()), { startImmediately: true })
      )
    )
    expect((yield* Fiber.join(waiting)).message).toContain("the connection is closed")
    expect(group.open.size).toBe(0)
  }).pipe(Effect.provide(TestClock.layer()), Effect.runPromise))

withGroup("the cluster id of a group that has no leader is not kept", [a], function* ({ fail, find, group }) {
  group.own[a] = { clusterId: 8n, leader: undefined, members: [a] }
  yield* fail
  group.own = {}
  expect((yield* find).leader.clusterId).toBe(7n)
})
