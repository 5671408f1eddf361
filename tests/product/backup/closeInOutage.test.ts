/** While the archive is unreachable, `close` fails if the archive lacks an acknowledged write, and only then. */
import { describe, expect, test } from "bun:test"
import { cpSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs"
import { open as openAsTool } from "../../../packages/embedded/src/index.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { ciOrHunt, sampleOf } from "../../../scripts/sample.ts"
import { pause, useVirtualTime } from "../virtualTime.ts"
import { makePrograms } from "./programs.ts"
import { look, order } from "./shop.ts"

useVirtualTime()

const timeoutMs = 120_000
const quiet = { onEvent() {} }
const lacking = "may lack acknowledged writes"
const writes = {
  "a transaction": order,
  "a raw put": (db) => db.raw.put("k", "2"),
  "a raw range deletion": (db) => db.raw.deleteRange({ prefix: "k" })
}

/** A database whose archive has all its writes. A file in place of the archive's parent makes the archive unreachable. */
const setUp = async (files) => {
  const [directory, mount] = [files.at("db"), files.at("mount")]
  mkdirSync(mount)
  const options = { backup: { to: files.at("mount", "archive") }, onEvent() {} }
  const db = await open(directory, options)
  await db.raw.put("k", "1")
  await order(db)
  await db.flushBackup()
  const cutOff = () => {
    renameSync(mount, `${mount}.away`)
    writeFileSync(mount, "")
  }
  return { db, directory, options, cutOff }
}

describe.each(sampleOf(Object.entries(writes), (_, at) => at < 2))("%s", (name, write) => {
  test.each(ciOrHunt([2_500], [2_500, 120_000]))(
    "that was uploaded %d ms ago lets a guest and the owner close, and the next run too",
    async (idleMs) => {
      await using files = makePrograms()
      const { cutOff, db, directory, options } = await setUp(files)
      const guest = await open(directory, options)
      await write(db)
      await pause(2_500)
      cutOff()
      await pause(idleMs - 2_500)
      await guest.close()
      await db.close()
      const reader = await open(directory, options)
      expect((await look(reader)).rows).toBeGreaterThan(0)
      await reader.close()
      await (await open(directory, options)).close()
    },
    timeoutMs
  )

  test(
    "during the outage fails the close, and that of the next run",
    async () => {
      await using files = makePrograms()
      const { cutOff, db, directory, options } = await setUp(files)
      const guest = await open(directory, options)
      cutOff()
      await write(guest)
      await expect(guest.close()).rejects.toThrow(lacking)
      await expect(db.close()).rejects.toThrow(lacking)
      await expect((await open(directory, options)).close()).rejects.toThrow(lacking)
    },
    timeoutMs
  )

  const writers = ["the next run", "a run without the option", "a killed run without the option", "an open that stays"]
  test.each(sampleOf(writers, (_, at) => (name === "a transaction") === at < 2))(
    "of %s is not covered by a complete close",
    async (writer) => {
      await using files = makePrograms()
      const { cutOff, db, directory, options } = await setUp(files)
      const staying = writer === "an open that stays" ? await open(directory, quiet) : undefined
      await db.close()
      cutOff()
      const other = staying ?? (await open(directory, writer === "the next run" ? options : quiet))
      await write(other)
      const isKilled = writer.includes("killed")
      if (isKilled) cpSync(directory, files.at("killed"), { recursive: true })
      if (writer === "the next run") await expect(other.close()).rejects.toThrow(lacking)
      else await other.close()
      await expect((await open(isKilled ? files.at("killed") : directory, options)).close()).rejects.toThrow(lacking)
    },
    timeoutMs
  )
})

// A tool leaves the backup's report alone, and its raw write needs no timestamp.
test.each(["stays", "is killed"])(
  "a complete close does not cover the write of a tool that %s",
  async (end) => {
    await using files = makePrograms()
    const { cutOff, db, directory, options } = await setUp(files)
    const staying = end === "stays" ? await openAsTool(directory) : undefined
    await db.close()
    cutOff()
    const tool = staying ?? (await openAsTool(directory))
    await tool.put("k", "2")
    if (end === "is killed") cpSync(directory, files.at("killed"), { recursive: true })
    await tool.close()
    await expect((await open(staying ? directory : files.at("killed"), options)).close()).rejects.toThrow(lacking)
  },
  timeoutMs
)

test(
  "a complete close does not cover another archive, or an archive that is then found empty",
  async () => {
    await using files = makePrograms()
    const { cutOff, db, directory, options } = await setUp(files)
    await db.close()
    cpSync(directory, files.at("copy"), { recursive: true })
    rmSync(options.backup.to, { recursive: true })
    const isLost = Promise.withResolvers()
    const onEvent = ({ type }) => {
      if (type === "backup-gap") isLost.resolve(cutOff())
    }
    const again = await open(directory, { ...options, onEvent })
    await isLost.promise
    await expect(again.close()).rejects.toThrow(lacking)
    const elsewhere = await open(files.at("copy"), { ...options, backup: { to: files.at("mount", "other") } })
    await expect(elsewhere.close()).rejects.toThrow(lacking)
  },
  timeoutMs
)
