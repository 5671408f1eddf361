/** Three members in this process, on real ports, with and without the leader lease. */
import { expect, test } from "bun:test"
import { engineFactory } from "@reefkv/engine-memory"
import { makeGrpcChannel } from "@reefkv/rpc"
import { pdpb, services } from "@reefkv/wire"
import { Context, Effect, Layer, Logger, Schedule } from "effect"
import { layerInDirectory, MemberServer } from "../../src/memberServer.ts"
import { listen } from "../../src/port/OnePort.ts"

const host = "127.0.0.1"
/** Elections take their time. */
const eventually = (effect) => Effect.retry(effect, { schedule: Schedule.spaced(50), times: 600 })

const startMember = Effect.fnUntraced(function* (options) {
  const layer = layerInDirectory({ host, port: options.seat.port, ...options }, engineFactory, { directory: "" })
  return Context.get(yield* Layer.build(layer), MemberServer)
})

test.concurrent.each([true, false])(
  "a leader serves, and reports that it leads (lease: %p)",
  (leaderLease) =>
    Effect.gen(function* () {
      const free = () => listen({ host, port: 0, onGrpc: () => {}, onHttp: () => {} })
      const ports = yield* Effect.scoped(Effect.forEach([0, 1, 2], free))
      const seats = ports.map(({ port }) => ({ name: `m${port}`, address: `${host}:${port}`, port }))
      const start = (seat) => startMember({ seat, initialMembers: seats, leaderLease })
      const members = yield* Effect.forEach(seats, start, { concurrency: "unbounded" })
      const servesAt = Effect.fnUntraced(function* ({ advertiseAddress, clusterId, localTso, url }) {
        const channel = yield* makeGrpcChannel(advertiseAddress)
        const request = pdpb.AllocIDRequest.create({ header: pdpb.RequestHeader.create({ clusterId }) })
        const { id } = yield* channel.unary(services.PD.methods.AllocID, request)
        const metrics = yield* Effect.promise(async () => (await fetch(`${url}/metrics`, { proxy: false })).text())
        if (!/^etcd_server_is_leader 1$/m.test(metrics)) return yield* Effect.fail("it does not report that it leads")
        if (leaderLease && localTso() === undefined) return yield* Effect.fail("it has no lease")
        return { hasId: id > 0, hasLease: localTso() !== undefined }
      })
      const served = yield* eventually(Effect.suspend(() => Effect.firstSuccessOf(members.map(servesAt))))
      expect(served).toEqual({ hasId: true, hasLease: leaderLease })
    }).pipe(Effect.scoped, Effect.provide(Logger.layer([])), Effect.runPromise),
  60_000
)
