import { afterAll, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Fiber, Random, Stream } from "effect"
import { TestClock } from "effect/testing"
import { seedOr } from "../../../../scripts/testSeed.ts"
import { makeMemoryArchive } from "../../src/archive/memory.ts"
import { openArchive } from "../../src/archive/openArchive.ts"
import { archiveContract, run } from "./contract.ts"

const root = mkdtempSync(join(tmpdir(), "reefkv-archives-"))
afterAll(() => rmSync(root, { recursive: true }))
const newFolder = () => join(mkdtempSync(join(root, "test-")), "not", "yet")

describe("in memory", () => archiveContract(() => makeMemoryArchive({ pageObjects: 2 }), 1_000_000))
describe("a folder", () => archiveContract(() => run(openArchive({ location: newFolder() }, {})), 9_000_000))
describe("a folder with a key", () =>
  archiveContract(() => run(openArchive({ location: newFolder(), key: "ab".repeat(32) }, {})), 1_500_000))

test("a listing in memory can lack both a deleted object and the object that replaces it, as in a folder", async () => {
  const archive = makeMemoryArchive({ delayMsMax: 20 })
  const replace = Effect.sync(() => archive.objects.set("2", new Uint8Array()).delete("1"))
  const race = Effect.gen(function* () {
    archive.objects.set("1", new Uint8Array()).delete("2")
    const listing = yield* Effect.forkChild(Stream.runCollect(archive.list("")))
    yield* Effect.all([TestClock.adjust(20), replace, TestClock.adjust(20)])
    return (yield* Fiber.join(listing)).map(({ name }) => name).join()
  })
  const races = Effect.replicateEffect(race, 50).pipe(Random.withSeed(seedOr(1)), Effect.provide(TestClock.layer()))
  expect(await Effect.runPromise(races)).toContain("")
})
