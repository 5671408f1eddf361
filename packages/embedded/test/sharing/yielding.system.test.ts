/** An owner without the option `backup` yields the directory to a guest that has it. */
import { afterAll, describe, expect, setDefaultTimeout, spyOn, test } from "bun:test"
import { mkdtempSync, realpathSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Effect } from "effect"
import { ciOrHunt } from "../../../../scripts/sample.ts"
import { open, openStore } from "../../src/clients/open.ts"
import { GuestList } from "../../src/sharing/owner/GuestList.ts"
import { Ownership } from "../../src/sharing/owner/Ownership.ts"
import { isOwner, openElsewhere, until } from "../sharingProcesses.ts"

setDefaultTimeout(120_000)
const root = realpathSync(mkdtempSync(join(tmpdir(), "reefkv-yielding-")))
afterAll(() => rmSync(root, { recursive: true, force: true }))

const openWithBackup = (directory: string) => openStore({ directory }, { hasBackup: true })
const openWithBackupElsewhere = (directory: string) => {
  globalThis[Symbol.for("reefkv/directories/2")]?.clear()
  return openWithBackup(directory)
}
const pdOf = (kv) => kv.embedded.parts[0].pd
const ask = (kv, request = "status") => Effect.runPromise(pdOf(kv).askBackupWriter(request, Number.MAX_SAFE_INTEGER))
/** Asks for the status, as a backup does, until the directory is this guest's. */
const takeOver = (kv) => until(() => ask(kv).then(() => isOwner(kv)))
/** Fails if one of the processes becomes the owner or ceases to be, while the guests ask for a while. */
const expectNoChange = async (owner, guests, request = "status") => {
  for (let round = 0; round < 20; round++) {
    await Promise.all([...guests.map((kv) => ask(kv, request)), Bun.sleep(5)])
    expect([owner, ...guests].map(isOwner)).toEqual([true, ...guests.map(() => false)])
  }
}

describe.concurrent("yielding", () => {
  test("no call of the yielding process fails or is applied twice, and its watch misses nothing", async () => {
    const directory = join(root, "load")
    await using kv = await open(directory)
    const watch = kv.watch({ prefix: "count" })
    await watch.ready
    const done = { swap: 0, put: 0, count: 0 }
    const steps = {
      swap: async (n) =>
        expect((await kv.compareAndSwap("swap", n ? `${n}` : undefined, `${n + 1}`)).swapped).toBe(true),
      put: async (n) => {
        await kv.put("put", `${n}`)
        expect(await kv.getString("put")).toBe(`${n}`)
      },
      count: () => kv.transaction(async (txn) => txn.put("count", `${Number((await txn.getString("count")) ?? 0) + 1}`))
    }
    let isOver = false
    const load = Promise.all(
      Object.entries(steps).map(async ([name, step]) => {
        for (; !isOver; done[name]++) await Promise.all([step(done[name]), Bun.sleep(1)])
      })
    )
    const goOn = (before = { ...done }) =>
      Promise.race([load, until(() => Object.keys(done).every((name) => done[name] > before[name] + 2))])
    let runs = 0
    // The first round yields a store that the process has opened, and the others one that it has taken over.
    for (let round = 0; round < ciOrHunt(2, 20); round++) {
      await goOn()
      await using withBackup = await openWithBackupElsewhere(directory)
      await kv.transaction(async (txn) => {
        runs++
        await txn.lock(["locked"])
        await takeOver(withBackup)
        txn.put("locked", `${round}`)
      })
      expect([runs, await withBackup.snapshot().getString("locked")]).toEqual([round + 1, `${round}`])
      await goOn()
    }
    await goOn()
    isOver = true
    await load
    expect([await kv.getString("swap"), await kv.snapshot().getString("count")]).toEqual([
      `${done.swap}`,
      `${done.count}`
    ])
    const seen: Array<number> = []
    for await (const { value } of watch) if (seen.push(Number(Buffer.from(value))) === done.count) break
    expect(seen).toEqual(Array.from({ length: done.count }, (_, i) => i + 1))
  })

  test("an owner whose write has no answer yet keeps the directory, and yields when it is asked again", async () => {
    const directory = join(root, "busy")
    await using owner = await open(directory)
    await using guest = await openWithBackupElsewhere(directory)
    const { gate } = owner.embedded
    const endGuard = gate.guard()
    const policy = gate.control({ admit: () => undefined, mayAcknowledge: () => false })
    const withHeldReply = async () => {
      const before = gate.completed
      const put = owner.put("key", "value")
      await until(() => gate.completed > before)
      await ask(guest)
      await until(() => !isOwner(owner))
      await until(() => isOwner(owner) || isOwner(guest))
      expect(isOwner(guest)).toBe(false)
      gate.settle(true)
      await put
    }
    await Effect.runPromise(Effect.scoped(Effect.andThen(policy, Effect.promise(withHeldReply))))
    endGuard()
    await takeOver(guest)
    expect(await guest.getString("key")).toBe("value")
  })

  test("the directory goes straight to a process with the option, and stays there", async () => {
    const directory = join(root, "rest")
    await using owner = await open(directory)
    await using one = await openElsewhere(directory)
    await using two = await openElsewhere(directory)
    await expectNoChange(owner, [one, two], "catch-up")
    await using first = await openWithBackupElsewhere(directory)
    await ask(first)
    await until(() => [one, two, first].some(isOwner))
    await using second = await openWithBackupElsewhere(directory)
    await expectNoChange(first, [owner, one, two, second])
  })

  test("a process with two opens yields only after the one with the option has closed", async () => {
    const directory = join(root, "two-opens")
    const [plain, own] = await Promise.all([open(directory), openWithBackup(directory)])
    await using guest = await openWithBackupElsewhere(directory)
    await expectNoChange(plain, [guest])
    await own.close()
    await takeOver(guest)
    await plain.put("key", "value")
    await plain.close()
    expect(await guest.getString("key")).toBe("value")
  })

  test("the yielding process takes the directory back if the guest is gone", async () => {
    const directory = join(root, "gone")
    await using owner = await open(directory)
    // This guest asks like one with the option, but leaves the free directory alone, like a paused one.
    const guest = await openElsewhere(directory)
    await ask(guest)
    await until(() => !isOwner(owner))
    await guest.close()
    await owner.put("key", "value")
    expect([await owner.getString("key"), isOwner(owner)]).toEqual(["value", true])
  })
})

test("the yielding process tells the next owner which old versions it reads", async () => {
  const directory = join(root, "snapshot")
  using reported = spyOn(Ownership.prototype, "onReads")
  using registered = spyOn(GuestList.prototype, "onRegistration")
  await using kv = await open({ directory, historyMs: 5_000 })
  const snapshot = kv.snapshot()
  const ts = await snapshot.timestamp()
  await snapshot.get("price")
  await until(() => reported.mock.calls.some(([uses]) => uses.length > 0))
  await using withBackup = await openWithBackupElsewhere(directory)
  await takeOver(withBackup)
  await kv.get("price")
  expect(registered.mock.lastCall[0]).toMatchObject({ lastOwner: "closed", reads: [{ ts }] })
})
