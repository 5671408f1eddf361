import { expect, jest, spyOn, test } from "bun:test"
import { kvrpcpb, services } from "@reefkv/wire"
import { Effect } from "effect"
import { unary } from "../../src/grpc/Binding.ts"
import { makeGrpcChannel } from "../../src/grpc/GrpcChannel.ts"
import { makeGrpcServer } from "../../src/grpc/GrpcServer.ts"
import { GrpcCode } from "../../src/grpc/GrpcStatus.ts"
import { Keepalive, probePath } from "../../src/grpc/Keepalive.ts"

test.each([
  ["a silent server, for which no caller waits", 0, () => false, 1],
  ["a silent server, for which new callers wait all the time", 30, () => false, 4],
  ["stalls that end while a caller waits", 30, (probes) => probes % 4 === 0, undefined]
])("%s", (_, awaitedMs, answers, closedAtProbe) => {
  using restore = new DisposableStack()
  jest.useFakeTimers()
  restore.defer(() => jest.useRealTimers())
  restore.use(spyOn(globalThis, "setImmediate").mockImplementation((task) => task()))
  let probes = 0
  const closed = []
  const probe = (done) => done(answers(++probes))
  const keepalive = new Keepalive({ intervalMs: 10, isInUse: () => true, awaitedMs: () => awaitedMs, probe })
  keepalive.watch({ destroy: () => closed.push(probes) })
  jest.advanceTimersByTime(200)
  expect([closed[0], probes]).toEqual([closedAtProbe, closedAtProbe ?? 20])
})

test("a channel fails its calls when the probe gets no answer", async () => {
  const { RawGet } = services.Tikv.methods
  const error = await Effect.gen(function* () {
    const bindings = [RawGet, { ...RawGet, path: probePath }].map((method) => unary(method, () => {}))
    const { port } = yield* (yield* makeGrpcServer({ bindings, graceMs: 0 })).listen("127.0.0.1", 0)
    const channel = yield* makeGrpcChannel(`127.0.0.1:${port}`, {
      keepaliveMs: 10,
      keepaliveTimeoutMs: 10,
      awaitedMs: () => 0
    })
    return yield* Effect.flip(channel.unary(RawGet, kvrpcpb.RawGetRequest.create()))
  }).pipe(Effect.scoped, Effect.runPromise)
  expect([error.code, error.notStarted]).toEqual([GrpcCode.unavailable, undefined])
})
