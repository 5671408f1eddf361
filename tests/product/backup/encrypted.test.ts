/** The ways out of a damaged archive work with an encryption key too. */
import { expect, test } from "bun:test"
import { readdirSync, rmSync, statSync, writeFileSync } from "node:fs"
import { join } from "node:path"
import { folderOpener, openLocation, verifyArchive } from "@reefkv/backup"
import { Effect } from "effect"
import { open } from "../../../packages/reefkv/src/index.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { makePrograms } from "./programs.ts"

useVirtualTime()

const [key, oldKey] = ["11".repeat(32), "22".repeat(32)]
const onEvent = () => {}
const restored = async (from, options) => {
  await using copy = await open({ onEvent })
  await copy.restore(from, options)
  return await copy.raw.getString("a")
}

test("a time before a last object of zeros can be restored", async () => {
  await using files = makePrograms()
  const to = files.at("archive")
  const db = await open({ onEvent, backup: { to, key } })
  await db.raw.put("a", "1")
  await db.flushBackup()
  await pause(50)
  const at = await db.transaction((tx) => tx.timestamp())
  for (const value of ["2", "3"]) await db.raw.put("a", value).then(db.flushBackup)
  await db.close()
  const folder = join(to, "log", "00000000")
  const last = join(folder, readdirSync(folder).sort().at(-1))
  writeFileSync(last, Buffer.alloc(statSync(last).size))
  expect(await restored(to, { at, key })).toBe("1")
  await expect(restored(to, { key })).rejects.toThrow(/is damaged.*can restore the times/)
})

test("a log that is not encrypted does not count as damaged", async () => {
  await using files = makePrograms()
  const to = files.at("archive")
  await (await open({ onEvent, backup: { to } })).close()
  await expect(restored(to, { key })).rejects.toMatchObject({ code: "wrong-key" })
})

test("a base without its log can be restored like a manual backup, and so can a manual backup with such a path", async () => {
  await using files = makePrograms()
  const [directory, to] = [files.at("db"), files.at("archive")]
  {
    await using db = await open(directory)
    await db.raw.put("a", "1")
    await db.backup(files.at("base", "20260101"), { key })
  }
  await (await open(directory, { onEvent, backup: { to, key } })).close()
  rmSync(join(to, "log"), { recursive: true })
  expect(await restored(join(to, "base", readdirSync(join(to, "base"))[0]), { key })).toBe("1")
  expect(await restored(files.at("base", "20260101"), { key })).toBe("1")
})

test("the verification misses no key that a copy with unsent writes needs", async () => {
  await using files = makePrograms()
  const to = files.at("archive")
  {
    await using db = await open({ onEvent, backup: { to, key } })
    await db.backup(join(to, "unsent", "1"), { key: oldKey })
  }
  const problemsWith = (access) =>
    Effect.runPromise(
      Effect.flatMap(openLocation(to, access), (archive) =>
        verifyArchive(archive, undefined, folderOpener(archive, access))
      )
    ).then(({ problems }) => problems)
  expect(await problemsWith({ key, oldKeys: [oldKey] })).toEqual([])
  expect(await problemsWith({ key })).toEqual([expect.stringMatching(/unsent.1: .* encrypted with another key/)])
})
