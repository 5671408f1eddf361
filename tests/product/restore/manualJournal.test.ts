import { expect, test } from "bun:test"
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { backUp, restore } from "@reefkv/backup"
import { Effect } from "effect"
import { openStore } from "../writerWorld.ts"

test("a manual restore continues after the files that a mark of 0.4 counts, and stops when another takes over", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-journal-"))
  const options = { folder, jobs: 1, keepHours: 0, progressOf: () => ({ show() {}, end() {} }) }
  const story = Effect.gen(function* () {
    const [source, half, taken] = [yield* openStore(), yield* openStore(), yield* openStore()]
    yield* source.write({ a: "1" })
    yield* source.raw.put("raw", "bytes")
    yield* backUp(Effect.succeed(source.endpoint), options)
    const { sha256 } = JSON.parse(readFileSync(join(folder, "manifest.json"), "utf8"))
    yield* half.write({ a: "not written again" })
    yield* half.endpoint.records.set(
      "restore",
      JSON.stringify({ from: folder, manual: { sha256, files: 1, items: 1 } })
    )
    // The progress file is ahead of the mark, as after a copy of the target was put back.
    const { files } = JSON.parse(readFileSync(join(folder, "manifest.json"), "utf8")).backup
    const lines = [{ backup: sha256, keyspace: "DEFAULT" }, ...files].map((line) => JSON.stringify(line))
    writeFileSync(join(folder, `restore-${half.endpoint.clusterId}.jsonl`), lines.join("\n"))
    expect(yield* restore(Effect.succeed(half.endpoint), options)).toMatchObject({ keys: 2 })
    expect(yield* half.all).toEqual({ a: "not written again" })
    expect(yield* half.raw.get("raw")).toBeDefined()
    expect(yield* half.endpoint.records.get("restore")).toBeUndefined()

    // The timestamps are raised once more after the journal is opened.
    const { records } = taken.endpoint
    const raiseTimestamps = () =>
      Effect.flatMap(records.get("restore"), (begun) => (begun ? records.set("restorer", "another") : Effect.void))
    const { message } = yield* Effect.flip(restore(Effect.succeed({ ...taken.endpoint, raiseTimestamps }), options))
    expect(message).toContain("has taken over")
    expect(yield* taken.all).toEqual({})
  })
  await Effect.runPromise(Effect.scoped(story)).finally(() => rmSync(folder, { recursive: true }))
})
