/** The memory engine's factory: it starts empty, and refuses a directory with another engine's data. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Engine, RaftLog } from "@reefkv/engine"
import { failureReason } from "@reefkv/engine/testing"
import { Effect } from "effect"
import { engineFactory } from "../src/engineFactory.ts"

const services = Effect.gen(function* () {
  return [(yield* Engine).kind, (yield* RaftLog).groups()]
})

test("opens with an absent directory, and refuses one that another engine has written", async () => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-memory-"))
  try {
    const opened = Effect.provide(services, engineFactory.layer({ directory: join(directory, "absent") }))
    expect(await Effect.runPromise(opened)).toEqual(["memory", []])
    writeFileSync(join(directory, "engine"), "sqlite\n")
    const refused = failureReason(Effect.provide(services, engineFactory.layer({ directory })))
    expect(await Effect.runPromise(refused)).toBe("other-engine")
  } finally {
    rmSync(directory, { recursive: true })
  }
})
