/** The error of a function that the program gives to ReefKV never ends the process. The test runner fails on an unhandled rejection. */
import { afterEach, beforeEach, expect, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { collection, open, queue, unchecked } from "../../../packages/reefkv/src/index.ts"
import { virtualStore } from "../virtualStore.ts"

let warning: ReturnType<typeof spyOn>
beforeEach(() => {
  warning = spyOn(process, "emitWarning").mockImplementation(() => {})
})
afterEach(() => warning.mockRestore())

const nextTurn = () => new Promise((resolve) => setImmediate(resolve))
const warnings = async () => nextTurn().then(() => [...new Set(warning.mock.calls.flat())])
const rejecting = () => Promise.reject(new Error("down"))
const throwing = () => {
  throw new Error("down")
}
const rows = collection("rows", { key: [Number], value: unchecked(), index: ["user"] })

test.each([rejecting, throwing])("the error of onEvent is a warning: %p", async (listener) => {
  await using world = await virtualStore()
  const db = world.process({ slowMs: 0, onEvent: listener })
  const jobs = db.in(queue("jobs", { value: unchecked() }))
  await jobs.send(1)
  jobs.consume(rejecting, { attempts: 1 })
  while ((await jobs.counts()).dead === 0) await world.clock.pause(100)
  await db.in(collection("rows", { key: [Number], value: unchecked() })).put([1], { user: 1 })
  await db.in(rows).put([2], { user: 1 })
  await world.clock.pause(1_000)
  const types = ["indexes-filled", "job-dead", "job-failed", "slow-call"]
  expect((await warnings()).sort()).toEqual(
    types.map((type) => `reefkv: onEvent threw for the event ${type}: Error: down`)
  )
})

test("an event of a call fails it only if the listener throws at once", async () => {
  await using world = await virtualStore()
  await world
    .process()
    .in(collection("rows", { key: [Number], value: unchecked() }))
    .put([1], { user: 1 })
  const search = (onEvent) => world.process({ onEvent }).in(rows).by("user", 1).count()
  expect(await search(rejecting)).toBe(1)
  expect(await warnings()).toEqual(["reefkv: onEvent threw for the event index-unused: Error: down"])
  expect(await search(throwing).catch(String)).toBe("Error: down")
})

test.each([rejecting, throwing])("the error of a listener of the client is a warning: %p", async (onClockWarning) => {
  await using world = await virtualStore({ onClockWarning })
  await world.store.snapshot().timestamp()
  world.setWallClock(-3_600_000)
  await world.clock.pause(2_000)
  await world.store.transaction((txn) => txn.put("k", "v"))
  expect(await warnings()).toEqual(["reefkv: onClockWarning threw: Error: down"])
})

test("an async migration is refused, and its rejection is handled", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(rows).put([1], { user: 1 })
  const newer = collection("rows", { key: [Number], value: unchecked(), migrations: [rejecting] })
  expect(await db.in(newer).get(1).catch(String)).toContain("it must return the new value at once")
  await nextTurn()
})

test("a rejection of onProgress is a warning, and a close ends a backup or a restore", async () => {
  const folder = mkdtempSync(join(tmpdir(), "reefkv-listeners-"))
  try {
    const [source, target, closed] = [await open(), await open(), await open()]
    await source.in(rows).put([1], { user: 1 })
    await source.backup(join(folder, "whole"), { onProgress: rejecting })
    await target.restore(join(folder, "whole"), { onProgress: rejecting })
    expect(await target.in(rows).get(1)).toEqual({ user: 1 })
    expect(await warnings()).toEqual(["reefkv: onProgress threw: Error: down"])

    const backup = source.backup(join(folder, "part"), { onProgress: () => source.close() })
    expect(await backup.catch((error) => error.reason)).toBe("closed")
    const restore = closed.restore(join(folder, "whole"), { onProgress: () => closed.close() })
    expect(await restore.catch((error) => error.reason)).toBe("closed")
    await Promise.all([source, target, closed].map((db) => db.close()))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
})

test("a count by an index leaves no rejection behind if its transaction ends at any step", async () => {
  await using world = await virtualStore()
  const db = world.process()
  await db.in(rows).put([1], { user: 1 })
  const outcomes = new Set<unknown>()
  for (let steps = 0; steps < 100; steps++) {
    let counting: Promise<unknown> | undefined
    const body = async (tx) => {
      counting = tx
        .in(rows)
        .by("user", 1)
        .count()
        .catch(({ reason }) => reason)
      for (let step = 0; step < steps; step++) await undefined
      throw new Error("sold out")
    }
    await expect(db.transaction(body)).rejects.toThrow("sold out")
    outcomes.add(await counting)
  }
  await nextTurn()
  expect([...outcomes]).toEqual(["invalid-argument", 1])
})
