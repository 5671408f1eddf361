/** A store's calls and its heartbeat stream follow the leader of three fake members, on virtual time. */
import { expect, test } from "bun:test"
import { GrpcCode, GrpcError, makePdConnection } from "@reefkv/rpc"
import { metapb, pdpb } from "@reefkv/wire"
import { Effect } from "effect"
import { TestClock } from "effect/testing"
import { schedulerClientOver } from "../../src/store/schedulerClient/schedulerClientOver.ts"

const addresses = ["a:1", "b:1", "c:1"]
const member = (address) => pdpb.Member.create({ clientUrls: [`http://${address}`] })
const unavailable = (message) => Effect.fail(new GrpcError({ code: GrpcCode.unavailable, message }))

const withGroup = (name, body) =>
  test(name, () =>
    Effect.gen(function* () {
      const group = { leader: "a:1", dead: "", calls: [], streams: new Set() }
      const channelTo = (address) => ({
        address,
        unary: ({ name: method, response }) => {
          if (method !== "GetMembers") group.calls.push(`${method} ${address}`)
          if (address === group.dead) return unavailable("the connection broke")
          if (method !== "GetMembers" && address !== group.leader) return unavailable("not leader")
          const all = { members: addresses.map(member), leader: member(group.leader) }
          return Effect.succeed(response.create({ header: { clusterId: 7n }, id: 5, ...all }))
        },
        // The stream of a deposed leader stays open, as that of a silent one does.
        bidi: () => {
          group.streams.add(address)
          return { write: () => true, cancel: () => group.streams.delete(address) }
        }
      })
      const connect = (address) => Effect.succeed(channelTo(address))
      const client = yield* Effect.flatMap(makePdConnection({ endpoints: ["a:1"], connect }), schedulerClientOver)
      yield* client.clusterId
      yield* Effect.gen(() => body(client, group))
    }).pipe(Effect.scoped, Effect.provide(TestClock.layer()), Effect.runPromise)
  )
const bootstrap = (client) => client.bootstrap(metapb.Store.create(), metapb.Region.create())

withGroup(
  'after "not leader" a call goes to the new leader, also one that must not run twice',
  function* (client, group) {
    group.leader = "c:1"
    yield* bootstrap(client)
    expect(group.calls).toEqual(["Bootstrap a:1", "Bootstrap c:1"])
  }
)

withGroup("after a lost connection only a call that may run twice goes to the new leader", function* (client, group) {
  Object.assign(group, { dead: "a:1", leader: "b:1" })
  expect(yield* client.allocId).toBe(5)
  Object.assign(group, { dead: "b:1", leader: "c:1" })
  expect((yield* Effect.flip(bootstrap(client))).reason).toBe("unavailable")
  expect(group.calls).toEqual(["AllocID a:1", "AllocID b:1", "Bootstrap b:1"])
})

withGroup("the heartbeat stream moves when a call has found another leader", function* (client, group) {
  client.regionHeartbeat(pdpb.RegionHeartbeatRequest.create({ region: metapb.Region.create({ id: 2 }) }))
  yield* TestClock.adjust(1)
  expect([...group.streams]).toEqual(["a:1"])
  group.leader = "b:1"
  yield* client.allocId
  yield* TestClock.adjust(200)
  expect([...group.streams]).toEqual(["b:1"])
})

test("a member that does not accept the store is `refused`, so the store does not wait for it", () =>
  Effect.gen(function* () {
    const denial = new GrpcError({ code: GrpcCode.permissionDenied, message: "an unknown certificate" })
    const connect = (address) => Effect.succeed({ address, unary: () => Effect.fail(denial) })
    const client = yield* Effect.flatMap(makePdConnection({ endpoints: ["a:1"], connect }), schedulerClientOver)
    expect(yield* Effect.flip(client.clusterId)).toMatchObject({ reason: "refused", message: denial.message })
  }).pipe(Effect.scoped, Effect.runPromise))
