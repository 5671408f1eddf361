/**
 * A preload for `bun test`. It makes the tests import the built package in the folder TEST_PACKAGE instead of the source. That
 * package has its own copy of Effect, while the schemas of the tests come from the copy of the workspace.
 */
import { mock } from "bun:test"
import { join } from "node:path"

const built = (entry: string) => import(join(process.env["TEST_PACKAGE"]!, entry))
const reefkv = await built("index.js")
const { advanceClock } = await built("testing.js")

/** The package offers no virtual time. So the clock of a database in memory is advanced, and all processes share that database. */
const virtualStore = async () => {
  let onEvent: ((event: unknown) => void) | undefined
  const db = await reefkv.open({ onEvent: (event) => onEvent?.(event) })
  const block = (ms: number) => advanceClock(db, `${ms}ms`)
  return {
    store: db.raw,
    block,
    clock: { pause: async (ms: number) => block(ms) },
    process: (options) => {
      onEvent = options?.onEvent ?? onEvent
      return { ...db, close: async () => {} }
    },
    close: db.close,
    [Symbol.asyncDispose]: db.close
  }
}

mock.module(join(import.meta.dir, "../../packages/reefkv/src/index.ts"), () => reefkv)
mock.module(join(import.meta.dir, "virtualStore.ts"), () => ({ virtualStore }))
