/** The close record with real processes, and beside the previous release, which does not know it. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { openLocation, readState, readTimeline } from "@reefkv/backup"
import { Effect } from "effect"
import * as current from "../../../packages/reefkv/src/index.ts"
import { makePrograms } from "../backup/programs.ts"
import { checkoutOf, hasCommit, previousRelease } from "./checkout.ts"

const { commit, version } = previousRelease
const timeoutMs = 120_000
const onEvent = () => {}
const stateOf = (to: string) =>
  Effect.runPromise(
    Effect.gen(function* () {
      const archive = yield* openLocation(to, {})
      return yield* readState(archive, yield* readTimeline(archive))
    })
  )

test(
  "only the last process of a directory records the close, also if two close at once",
  async () => {
    await using programs = makePrograms()
    const to = programs.at("archive")
    const openHere = () => current.open(programs.at("db"), { backup: { to }, onEvent })
    const startGuest = async () => {
      const guest = programs.start(join(import.meta.dir, "../backup/sharer.ts"), ["db", to])
      await guest.waitForLine(/^order/)
      return guest
    }
    const [owner, staying] = [await openHere(), await startGuest()]
    await owner.close()
    expect(await stateOf(to)).toBe("open")
    await staying.stop()
    expect(await stateOf(to)).toBe("closed")

    const [next, leaving] = [await openHere(), await startGuest()]
    await Promise.all([leaving.stop(), next.close()])
    expect(await stateOf(to)).toBe("closed")
  },
  timeoutMs
)

test.skipIf(!hasCommit(commit))(
  `${version} verifies, restores and continues a closed archive, which is then open until it is declared dead`,
  async () => {
    const checkout = await checkoutOf(commit)
    const released = await import(join(checkout, "packages/reefkv/src/index.ts"))
    await using programs = makePrograms()
    const to = programs.at("archive")
    const start = (library, name: string, more = {}) =>
      library.open(programs.at(name), { backup: { to, ...more }, onEvent })
    const visit = async (opening) => {
      await using db = await opening
      return await db.add(["visits"], 1n)
    }
    await visit(start(current, "db"))
    expect(await stateOf(to)).toBe("closed")
    const verify = programs.start(join(checkout, "packages/reefkv/src/cli/reefkv.ts"), ["ctl", "backup", "verify", to])
    expect(await verify.awaitEnd()).toMatchObject({ code: 0 })
    {
      await using copy = await released.open()
      await copy.restore(to)
      expect(await copy.total(["visits"])).toBe(1n)
    }
    // The way back: the release cannot open the directory, so it restores the archive into a new one.
    await expect(start(released, "db")).rejects.toThrow("use the newer program")
    {
      await using back = await released.open(programs.at("back"))
      await back.restore(to)
    }
    expect(await visit(start(released, "back"))).toBe(2n)

    const refusal = await start(current, "new", { durable: true }).catch((error) => error)
    expect(refusal).toMatchObject({ reason: "refused", code: "archive-in-use" })
    const command = /`reefkv ctl (.*)`/.exec(refusal.message)[1].split(" ")
    expect(await programs.ctl(...command)).toEqual({ code: 0, text: expect.stringContaining("is declared dead") })
    expect(await visit(start(current, "new", { durable: true }))).toBe(3n)
    expect(await programs.ctl(...command)).toEqual({
      code: 1,
      text: expect.stringContaining("no database was declared")
    })
  },
  timeoutMs
)
