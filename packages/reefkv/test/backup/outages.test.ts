/** An archive that stays away until `close` or `open` gives up. These tests wait for real timeouts, so they belong to `hunt`. */
import { expect, test } from "bun:test"
import { renameSync, writeFileSync } from "node:fs"
import { awaitCondition, freeAddresses } from "@reefkv/process/testing"
import { open } from "../../src/index.ts"
import { makePrograms } from "./programs.ts"
import { order } from "./shop.ts"

const timeoutMs = 180_000

test(
  "close gives up on an archive that is away, and says so",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    const events = []
    const db = await open(programs.at("db"), { backup: { to }, onEvent: (event) => events.push(event) })
    await awaitCondition("the backup follows", () => events.find(({ type }) => type === "backup-current"))
    renameSync(to, `${to}.away`)
    await order(db)
    await db.close()
    expect(events.at(-1)).toMatchObject({
      type: "backup-incomplete",
      message: expect.stringContaining("may lack the last changes")
    })
    expect(await programs.ctl("--data", "db", "status")).toMatchObject({ code: 1 })
    expect(await programs.ctl("--data", "db", "backup", to, "--forget")).toMatchObject({ code: 0 })
    await using again = await open(programs.at("db"))
    expect(await again.backupStatus()).toBeUndefined()
  },
  timeoutMs
)

test(
  "a node with restoreIfEmpty does not open while its archive cannot be read",
  async () => {
    await using programs = makePrograms()
    writeFileSync(programs.at("mount"), "")
    const [host] = freeAddresses(1)
    const options = {
      cluster: { host, peers: host },
      backup: { to: programs.at("mount", "archive"), restoreIfEmpty: true },
      onEvent: () => {}
    }
    await expect(open(programs.at("db"), options)).rejects.toThrow(/cannot be restored from .*mount/)
  },
  timeoutMs
)
