/** The handover of an archive through `open`: collections, housekeeping, guests and encryption. */
import { expect, test } from "bun:test"
import { cpSync } from "node:fs"
import { awaitCondition } from "@reefkv/process/testing"
import { open } from "../../src/index.ts"
import { orders } from "./container.ts"
import { startContainer } from "./containers.ts"
import { makePrograms } from "./programs.ts"

const timeoutMs = 120_000
const row = { by: "test" }
const openIn = ({ at }, name: string, more = {}, onEvent = (_) => {}) =>
  open(at(name), { backup: { to: at("archive"), restoreIfEmpty: true, ...more }, onEvent })

test.concurrent(
  "expiry and searches take no archive, and a delete finds a row that the standby lacks",
  async () => {
    await using programs = makePrograms()
    await using old = await openIn(programs, "old", { interval: "10s" })
    await old.in(orders).put(["expired"], row, { ttl: "1s" })
    await awaitCondition("the expiry", async () => (await old.in(orders).get(["expired"])) === undefined || undefined)
    // The close of a second user flushes.
    await (await openIn(programs, "old")).close()
    await using next = await openIn(programs, "next")
    expect(await next.in(orders).by("by", "test").toArray()).toEqual([])
    // The first deletion of expired rows is due after 0.3 s, and a handover would follow within a second.
    await Bun.sleep(2_000)
    await old.in(orders).put(["unsent"], row)
    expect(await next.in(orders).delete(["unsent"])).toBe(true)
    await using third = await openIn(programs, "third")
    await next.in(orders).put(["later"], row)
    expect(await third.transaction((tx) => tx.in(orders).delete(["later"]))).toBe(true)
  },
  timeoutMs
)

test.concurrent(
  "a guest is refused like its owner, also after it has become the owner",
  async () => {
    await using programs = makePrograms()
    await using owner = await openIn(programs, "old")
    const guest = startContainer(programs, "guest", { to: programs.at("archive") }, { callers: 2, directory: "old" })
    await guest.prints("acknowledged", 5)
    await using next = await openIn(programs, "next")
    await next.in(orders).put(["next"], row)
    await guest.prints("refused")
    await owner.close()
    await guest.prints("refused", 10)
    expect(await next.in(orders).count()).toBe(guest.acknowledged().length + 1)
    await next.close()
    await guest.prints("acknowledged")
  },
  timeoutMs
)

test.concurrent(
  "the copy with unsent writes can be restored with the key of the archive",
  async () => {
    await using programs = makePrograms()
    const key = Buffer.alloc(32, 7).toString("base64")
    const write = async (opening, id: string) => {
      await using db = await opening
      await db.in(orders).put([id], row)
    }
    await write(openIn(programs, "old", { key }), "first")
    cpSync(programs.at("old"), programs.at("next"), { recursive: true })
    await write(open(programs.at("old"), { onEvent: () => {} }), "unsent")
    await write(openIn(programs, "next", { key }), "second")
    const events = []
    await write(
      openIn(programs, "old", { key }, (event) => events.push(event)),
      "third"
    )
    const [, folder] = /restore (\S+) into/.exec(events.find(({ type }) => type === "backup-gap").message)
    for (const [from, expected] of [
      [folder, [row, row, undefined, undefined]],
      [programs.at("archive"), [row, undefined, row, row]]
    ]) {
      await using copy = await open(":memory:")
      await copy.restore(from, { key })
      expect(await Promise.all(["first", "unsent", "second", "third"].map((id) => copy.in(orders).get([id])))).toEqual(
        expected
      )
    }
  },
  timeoutMs
)
