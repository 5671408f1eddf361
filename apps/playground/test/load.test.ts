/** The load repeats a batch whose answer was lost, a limited number of times. */
import { expect, test } from "bun:test"
import { KvError } from "@reefkv/client"
import { Effect } from "effect"
import { load } from "../src/load.ts"
import { Pairs } from "../src/Pairs.ts"

test.each([
  ["undetermined", 1, 2, 1],
  ["undetermined", 9, 4, "undetermined"],
  ["refused", 1, 1, "refused"]
])("%s, %d times: the batch is sent %d times", async (reason, failures, expectedSends, outcome) => {
  const pairs = new Pairs()
  pairs.add("key", "value")
  let sends = 0
  const batchPut = () =>
    Effect.suspend(() => (++sends > failures ? Effect.void : Effect.fail(new KvError({ reason, message: "lost" }))))
  const loading = load({ batchPut }, { pairs }, { progress: () => {}, endProgress: () => {} })
  const ended = Effect.match(loading, { onFailure: (error) => error.reason, onSuccess: ({ keys }) => keys })
  expect([await Effect.runPromise(ended), sends]).toEqual([outcome, expectedSends])
})
