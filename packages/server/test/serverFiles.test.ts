import { expect, test } from "bun:test"
import { BlockingSyncs } from "@reefkv/engine"
import { Effect, Layer } from "effect"
import { layerServerFiles } from "../src/serverFiles.ts"

test("a server's engine may not sync on the event loop", async () => {
  const seen = []
  const factory = { layer: () => Layer.effectDiscard(BlockingSyncs.useSync((mayBlock) => seen.push(mayBlock))) }
  await Effect.runPromise(Effect.scoped(Layer.build(layerServerFiles(factory, {}))))
  expect(seen).toEqual([false])
})
