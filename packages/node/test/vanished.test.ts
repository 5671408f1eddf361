/** A missing folder of a node explains only the failures that concern it. */
import { expect, test } from "bun:test"
import { mkdirSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Cause, Effect } from "effect"
import { explainingVanished } from "../src/servers/vanishedDirectory.ts"

const folders = ["scheduler", "store"]

/** The message of a node that loses a folder and then fails. */
const messageAfter = async (lost: string, fail: (directory: string) => Effect.Effect<unknown, unknown>) => {
  const directory = mkdtempSync(join(tmpdir(), "reefkv-vanished-"))
  try {
    for (const folder of folders) {
      mkdirSync(join(directory, folder))
      writeFileSync(join(directory, folder, "data.db"), "")
    }
    const serve = () => {
      rmSync(join(directory, lost), { recursive: true })
      return fail(directory)
    }
    return Cause.squash(
      (await Effect.runPromiseExit(explainingVanished(directory, () => Effect.suspend(serve), folders))).cause
    ).message
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

test.each(folders)("a failure in the missing folder %s is explained", async (folder) => {
  const fail = (directory: string) => Effect.sync(() => statfsSync(join(directory, folder)))
  expect(await messageAfter(folder, fail)).toContain(`${folder} has vanished`)
})

test("the deleted folder of a removed scheduler does not hide damage of the store", async () => {
  const damaged = (directory: string) =>
    Effect.fail({ _tag: "EngineError", message: "a page is damaged", path: join(directory, "store/data.db") })
  expect(await messageAfter("scheduler", damaged)).toBe("a page is damaged")
})

test("an error that names another cause is kept", async () => {
  expect(await messageAfter("", () => Effect.fail(new Error("the node was removed")))).toBe("the node was removed")
})
