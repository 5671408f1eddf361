import { expect, test } from "bun:test"
import { mkdtempSync, readdirSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect, Fiber, Stream } from "effect"
import { makeFolderArchive } from "../../../src/archive/folder/folderArchive.ts"

test("the calls on a volume that does not answer share one question, touch no file, and can be interrupted", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-volume-"))
  using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true }) }
  const answer = Promise.withResolvers()
  let questions = 0
  const archive = makeFolderArchive(folder, () => {
    questions++
    return answer.promise
  })
  const calls = [
    archive.create("log/1", Uint8Array.of(1)),
    Effect.scoped(archive.read("log/1")),
    Stream.runDrain(archive.list("")),
    archive.delete("log/1"),
    archive.removeUnfinished("", 0)
  ]
  await Effect.runPromise(Fiber.interruptAll(calls.map((call) => Effect.runFork(call))))
  expect([questions, readdirSync(folder)]).toEqual([1, []])
  answer.resolve()
  expect(await Effect.runPromise(calls[0])).toBe("created")
})
