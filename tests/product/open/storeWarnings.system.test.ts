import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { makeWorkplace } from "@reefkv/node/testing"
import { Effect } from "effect"
import { DataReclaimer } from "../../../packages/engine-sqlite/src/space/DataReclaimer.ts"
import { open } from "../../../packages/reefkv/src/index.ts"

afterEach(() => mock.restore())

test("a failure to give disk space back reaches each `onEvent` of the directory, and is not printed", async () => {
  await using workplace = makeWorkplace()
  const printed = [spyOn(console, "log"), spyOn(console, "error")]
  const listeners = [Promise.withResolvers(), Promise.withResolvers()]
  await using _first = await open(workplace.directory, { onEvent: listeners[0].resolve })
  await using _second = await open(workplace.directory, { onEvent: listeners[1].resolve })
  const failure = new EngineError({ reason: "io", message: "a test", path: workplace.directory })
  spyOn(DataReclaimer.prototype, "shrinkFile").mockReturnValue(Effect.fail(failure))
  const event = { type: "store-warning", message: "disk space could not be given back: a test" }
  expect(await Promise.all(listeners.map(({ promise }) => promise))).toEqual([event, event])
  for (const print of printed) expect(print).not.toHaveBeenCalled()
}, 30_000)
