/** Temporary directories for the tools that copy a source into a target. */

import { expect } from "bun:test"
import { existsSync, mkdtempSync, realpathSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { KvError } from "@reefkv/client"
import { Effect } from "effect"

export { directoryBytes } from "../../node/src/testing/directoryBytes.ts"

/** In memory if possible, because the tools sync many files. Neither `source` nor `target` exists yet. */
export const scratch = () => {
  const root = realpathSync(mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "reefkv-tool-")))
  return {
    root,
    source: join(root, "source"),
    target: join(root, "target"),
    [Symbol.dispose]: () => rmSync(root, { recursive: true })
  }
}

export const expectRefusal = async (run: Effect.Effect<unknown, KvError>, message: string | RegExp) => {
  const error = await Effect.runPromise(Effect.flip(run))
  expect(error).toBeInstanceOf(KvError)
  expect(error.reason).toBe("refused")
  expect(error.message).toMatch(message)
}
