import { expect, test } from "bun:test"
import { makeMemoryEngine } from "@reefkv/engine-memory"
import { kvrpcpb } from "@reefkv/wire"
import { Effect } from "effect"
import { defaultRawConfig, makeRawStorage } from "../src/index.ts"
import { MemoryRouter } from "../src/testing/index.ts"
import { bytes, wholeRegion } from "./support/world.ts"

test("makeRawStorage serves the raw commands as functions, by the clocks that it is given", () =>
  Effect.gen(function* () {
    const engine = makeMemoryEngine()
    const region = wholeRegion()
    const router = new MemoryRouter(engine, [region], { storeId: 1 })
    let nowSeconds = 1_000
    const clocks = { nowSeconds: () => nowSeconds, monotonicMs: () => 0 }
    const raw = yield* makeRawStorage({ config: defaultRawConfig, clocks, router, engine })
    const context = kvrpcpb.Context.create({
      regionId: region.id,
      regionEpoch: region.regionEpoch,
      peer: region.peers[0]
    })
    const call = (command, request) =>
      Effect.callback((resume) => command(request, 0, (reply) => resume(Effect.succeed(reply))))
    const key = bytes("key")
    yield* call(raw.put, kvrpcpb.RawPutRequest.create({ context, key, value: bytes("value"), ttl: 10 }))
    const get = call(raw.get, kvrpcpb.RawGetRequest.create({ context, key }))
    expect(yield* get).toMatchObject({ value: bytes("value") })
    nowSeconds += 10
    expect(yield* get).toMatchObject({ notFound: true })
  }).pipe(Effect.scoped, Effect.runPromise))
