/** During an upgrade, the writer of a directory's backup can run in a process of another release. */
import { expect, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import * as current from "../../../packages/reefkv/src/index.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const { commit, version } = previousRelease

test.skipIf(!hasCommit(commit)).each(["owner", "guest"])(
  `the archive has a guest's writes after its close, if the %s is of ${version}`,
  async (role) => {
    const released = await import(join(await checkoutOf(commit), "packages/reefkv/src/index.ts"))
    const [ofOwner, ofGuest] = role === "owner" ? [released, current] : [current, released]
    const folder = mkdtempSync(join(tmpdir(), "reefkv-shared-"))
    using _ = { [Symbol.dispose]: () => rmSync(folder, { recursive: true }) }
    const events: Array<string> = []
    const options = { backup: { to: join(folder, "archive") }, onEvent: ({ type }) => events.push(type) }
    await using _owner = await ofOwner.open(join(folder, "store"), options)
    const guest = await ofGuest.open(join(folder, "store"), options)
    expect((await guest.backupStatus()).problem).toBeUndefined()
    await guest.add(["visits"], 7n)
    await guest.close()
    expect(events).not.toContain("backup-incomplete")
    await using copy = await current.open()
    await copy.restore(options.backup.to)
    expect(await copy.add(["visits"], 1n)).toBe(8n)
  }
)
