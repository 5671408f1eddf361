/** stdout belongs to the program, so the library logs to stderr. */
import { afterEach, expect, mock, spyOn, test } from "bun:test"
import { runCall } from "@reefkv/client"
import { Effect, Layer } from "effect"
import { makeEmbeddedClient } from "../../../packages/embedded/src/clients/embeddedClient.ts"
import { engineFactory } from "../../../packages/engine-sqlite/src/store/store.ts"
import { catchUpUntilDone } from "../../../packages/reefkv/src/backup/catchUpRuns.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { scratch } from "../salvage/support.ts"

afterEach(() => mock.restore())

const warn = Effect.logWarning("a warning")
const ways = {
  "an engine of a database": async (directory: string) => (await open(directory)).close(),
  "an engine in a program's own Effect": (directory: string) =>
    Effect.runPromise(Effect.scoped(makeEmbeddedClient({ directory }))),
  "a call": () => runCall(warn),
  "a standby's catch-up": () => catchUpUntilDone(warn)(new AbortController().signal, () => {})
}

test.each(Object.entries(ways))("a warning of %s goes to stderr", async (_, run) => {
  using files = scratch()
  const { layer } = engineFactory
  spyOn(engineFactory, "layer").mockImplementation((options) =>
    Layer.tap(layer(options), () => Effect.acquireRelease(warn, () => warn))
  )
  const [log, error] = ["log", "error"].map((name) => spyOn(console, name).mockImplementation(() => {}))
  await run(files.root)
  expect(log).not.toHaveBeenCalled()
  expect(error).toHaveBeenCalledWith(expect.stringContaining("WARN"), "a warning")
})
