/** `restoreIfEmpty` for a directory that has a database without keys, for example because a build step has opened it. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { open } from "../../../packages/reefkv/src/index.ts"
import { huntTest } from "../../../scripts/sample.ts"
import { makePrograms } from "../backup/programs.ts"
import { look } from "../backup/shop.ts"
import { archiveOrders } from "./archived.ts"

const whole = { rows: 1, newest: 3, counter: 3 }
const timeoutMs = 120_000

test(
  "it is restored once, also while it is open elsewhere, but not if it has written to an archive",
  async () => {
    await using files = makePrograms()
    const [to, directory] = [files.at("archive"), files.at("db")]
    await archiveOrders({ to })
    const events = []
    const options = { backup: { to, restoreIfEmpty: true }, onEvent: ({ type }) => events.push(type) }
    {
      await using plain = await open(directory, { onEvent() {} })
      const seen = async () => {
        await using db = await open(directory, options)
        return await look(db)
      }
      expect(await Promise.all([seen(), seen()])).toMatchObject([whole, whole])
      expect(await look(plain)).toMatchObject(whole)
    }
    expect(events.filter((type) => type === "backup-restored")).toHaveLength(1)

    const unused = { ...options, backup: { to: files.at("unused"), restoreIfEmpty: true } }
    await (await open(files.at("other"), unused)).close()
    const other = await open(files.at("other"), options)
    expect(await look(other)).toMatchObject({ rows: 0 })
    await expect(other.close()).rejects.toThrow("is the archive of another database")
  },
  timeoutMs
)

huntTest(
  "after a kill it does not open, and one of two new processes finishes the restore",
  async () => {
    await using files = makePrograms()
    const [to, directory] = [files.at("archive"), files.at("db")]
    await archiveOrders({ to })
    await (await open(directory)).close()
    const start = (...step) => files.start(join(import.meta.dir, "restorer.ts"), [to, directory, ...step]).awaitEnd()
    expect(await start("log")).toMatchObject({ signal: "SIGKILL" })
    await expect(open(directory)).rejects.toThrow("is incomplete")
    const found = (await Promise.all([start(), start()])).map(({ code, lines }) => {
      expect(code, lines.join("\n")).toBe(0)
      return JSON.parse(lines.at(-1))
    })
    expect(found).toMatchObject([whole, whole])
    expect(found.map(({ hasRestored }) => hasRestored).sort()).toEqual([false, true])
  },
  timeoutMs
)
