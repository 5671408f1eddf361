/** A program of 0.12 with a transform and a reference keeps running beside a version that adds a default. */
import { afterEach, beforeEach, describe, expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { z } from "zod"
import * as today from "../../src/index.ts"
import { checkoutOf, hasCommit } from "./checkout.ts"

const release = "644d2310"
const timeoutMs = 180_000
const outcome = (call) =>
  call.then(
    () => "ok",
    (error) => (error.message.includes("must not get its value") ? "refused" : error.reason)
  )

describe.skipIf(!hasCommit(release))("0.12", () => {
  let directory: string
  let old: Awaited<ReturnType<typeof start>>
  let now: typeof old
  const start = async (code) => {
    const db = await code.open(directory, { onEvent: () => {} })
    const projects = code.collection("projects", { key: [Number], value: z.string() })
    const issues = (more, options = { references: [{ on: "project", to: projects }] }) =>
      code.collection("issues", {
        key: [Number],
        value: z
          .object({ project: z.int().optional(), title: z.string(), ...more })
          .transform((issue) => ({ ...issue, words: issue.title.split(" ") })),
        index: ["project", "words[]"],
        unique: ["title"],
        ...options
      })
    return { db, issues, projects: db.in(projects) }
  }
  beforeEach(async () => {
    directory = mkdtempSync(join(tmpdir(), "reefkv-transform-"))
    old = await start(await import(join(await checkoutOf(release), "packages/reefkv/src/index.ts")))
    now = await start(today)
    await old.projects.putMany([1, 2].map((id) => [id, "shop"]))
  }, timeoutMs)
  afterEach(async () => {
    await now.db.close()
    await old.db.close()
    rmSync(directory, { recursive: true })
  })
  const done = { done: z.boolean().default(false) }

  test.each([
    ["without the default", (program) => program.issues({})],
    ["with the default and without the reference", (program) => program.issues(done, {})]
  ])(
    "%s",
    async (_, define) => {
      const [older, newer] = [old.db.in(define(old)), now.db.in(now.issues(done))]
      await older.putMany([
        [1, { project: 1, title: "a 1" }],
        [2, { title: "a 2" }]
      ])
      expect(await outcome(old.db.in(old.issues(done)).put(3, { title: "a 3" }))).toBe("refused")
      await newer.putMany([
        [3, { project: 2, title: "a 3" }],
        [4, { title: "a 4" }]
      ])
      expect((await now.db.checkReferences(now.issues(done))).missing).toBe(0)
      await older.put(5, { title: "a 5" })
      for (const [table, { projects }] of [
        [older, old],
        [newer, now]
      ]) {
        expect(await outcome(table.put(6, { project: 9, title: "a 6" }))).toBe("missing-parent")
        expect(await outcome(table.put(6, { title: "a 3" }))).toBe("taken")
        expect([await outcome(projects.delete(1)), await outcome(projects.delete(2))]).toEqual([
          "has-children",
          "has-children"
        ])
        expect([await table.by("words[]", "a").count(), await table.by("project", 2).count()]).toEqual([5, 1])
      }
      expect(await newer.get(5)).toEqual({ title: "a 5", words: ["a", "5"], done: false })
      expect((await old.db.checkIndexes(define(old))).faults).toBe(0)
    },
    timeoutMs
  )
})
