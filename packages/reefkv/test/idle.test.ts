/** An embedded store without calls, on virtual time: its timers and its files. */
import { afterEach, beforeEach, expect, test } from "bun:test"
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { physicalMsOf } from "@reefkv/wire"
import { collection, type Database, unchecked } from "../src/index.ts"
import { type VirtualStore, virtualStore } from "./virtualStore.ts"

const rows = collection("rows", { key: [Number], value: unchecked() })
const minute = 60_000

let directory: string
let world: VirtualStore
let db: Database
beforeEach(async () => {
  directory = mkdtempSync(join(tmpdir(), "reefkv-idle-"))
  world = await virtualStore({ directory })
  db = world.process({ peekTime: world.peekTime })
  await db.in(rows).put([1], "first")
})
afterEach(async () => {
  await world.close()
  rmSync(directory, { recursive: true })
})

const contents = () =>
  readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && !entry.name.endsWith("-shm"))
    .map(({ name, parentPath }) => [name, Bun.hash(readFileSync(join(parentPath, name)))])

test("an idle store changes no file, also while its safe point moves, and has few timers", async () => {
  await world.clock.pause(20_000)
  const [before, rings] = [contents(), world.rings()]
  await world.clock.pause(13 * minute)
  expect(contents()).toEqual(before)
  expect((world.rings() - rings) / 13).toBeLessThan(270)
  expect(await world.run(world.parts[0].pd.gcSafePoint())).toBeGreaterThan(0n)
})

test("an idle store deletes old versions and expired rows", async () => {
  await db.in(rows).put([1], "second")
  await world.clock.pause(13 * minute)
  const { storage } = world.parts[0]
  expect(storage.cleaned().versions).toBe(1)
  await db.in(rows).put([2], "short", { ttl: "1m" })
  const stored = async () => (await world.store.snapshot().scan({}).toArray()).length
  const before = await stored()
  await world.clock.pause(2 * minute)
  expect(await stored()).toBe(before - 2)
})

test("the first write after idleness waits for no timer, and has a timestamp of the present", async () => {
  const first = await db.snapshot().timestamp()
  await world.clock.pause(2 * minute)
  const peeked = world.peekTime().timestamp
  const startedMs = world.clock.nowMs()
  await db.in(rows).put([1], "second")
  expect(world.clock.nowMs() - startedMs).toBeLessThan(50)
  expect(peeked).toBeGreaterThan(first)
  // The limit on disk is at most a second after the last call, and no timestamp may pass it.
  expect(physicalMsOf(peeked) - physicalMsOf(first)).toBeLessThan(2_000)
  expect(physicalMsOf(await db.snapshot().timestamp()) - physicalMsOf(first)).toBeGreaterThanOrEqual(2 * minute)
})
