import { expect, test } from "bun:test"
import { EngineError } from "@reefkv/engine"
import { Effect } from "effect"
import { PageChecks } from "../src/region/PageChecks.ts"

test("a backup learns of a failed check of pages only after the store has saved it", async () => {
  const error = new EngineError({ reason: "corrupt", isUnreadable: true, message: "a page of the map" })
  const saved: Array<EngineError> = []
  const save = (one: EngineError) => Effect.map(Effect.yieldNow, () => void saved.push(one))
  const checks = new PageChecks({ checkPages: Effect.fail(error) }, Effect.runFork, save)
  const seen = await new Promise((done) => checks.ask(1n, (verdict) => done([verdict, ...saved])))
  expect(seen).toEqual([error, error])
})
