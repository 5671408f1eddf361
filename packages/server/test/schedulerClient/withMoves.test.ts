/** What a store that registers at a new address reports about its old one. */
import { expect, test } from "bun:test"
import { metapb } from "@reefkv/wire"
import { Effect } from "effect"
import { freePort } from "../../../node/src/testing/freeAddresses.ts"
import { listen } from "../../src/port/OnePort.ts"
import { withMoves } from "../../src/store/schedulerClient/withMoves.ts"

test("the old address counts as ended only when it refuses connections", () =>
  Effect.gen(function* () {
    const reported: Array<string> = []
    const register = (address: string) =>
      withMoves({
        getStore: () => Effect.succeed(metapb.Store.create({ address })),
        putStore: ({ run }) => Effect.sync(() => void reported.push(run.endedAt))
      }).putStore(metapb.Store.create({ id: 1, address: "new:1", run: metapb.StoreRun.create() }))
    const address = yield* Effect.scoped(
      Effect.gen(function* () {
        const { port } = yield* listen({ host: "127.0.0.1", port: freePort(), onGrpc: () => {}, onHttp: () => {} })
        yield* register(`127.0.0.1:${port}`)
        return `127.0.0.1:${port}`
      })
    )
    yield* register(address)
    expect(reported).toEqual(["", address])
  }).pipe(Effect.runPromise))
