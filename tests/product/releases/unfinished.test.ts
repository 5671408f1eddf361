/** Indexes of each form, and work that a kill has interrupted. make.ts wrote the files. */
import { describe, expect, test } from "bun:test"
import { join } from "node:path"
import { decodeValue, shapeKey } from "@reefkv/database"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import { Effect } from "effect"
import * as reefkv from "../../../packages/reefkv/src/index.ts"
import { advanceClock } from "../../../packages/reefkv/src/testing.ts"
import { Cluster } from "../../../packages/scheduler/src/cluster/Cluster.ts"
import { makeCommandLog } from "../../../packages/scheduler/src/index.ts"
import { loadRegions } from "../../../packages/scheduler/src/state/savedRegions.ts"
import { useVirtualTime } from "../virtualTime.ts"
import { archivesOf, isFrom, unpack } from "./archives.ts"
import { openSample } from "./openSample.ts"
import { indexedNames, members, slidePositions, splitParent, unfinishedDefinitions } from "./unfinishedSample.ts"
import { upgraded } from "./upgraded.ts"

useVirtualTime()

const defined = unfinishedDefinitions(reefkv)
const outcomeOf = (call: Promise<unknown>) => call.catch((error) => error.reason ?? error)
const storedShape = async (db, name: string) => decodeValue(await db.raw.snapshot().get(shapeKey(name)))

describe.each(archivesOf("unfinished"))("%s", (archive) => {
  test("an index with ignoreCaseIn folds only the named field", async () => {
    await using sample = await openSample(archive)
    const { db } = sample
    const table = db.in(defined.partlyFolded)
    expect(await db.checkIndexes(defined.partlyFolded)).toMatchObject({ rows: 2, entries: 4, faults: 0 })
    expect(await table.getBy(["tenant", "name"], ["A", "ADA"])).toEqual(members[0])
    expect(await table.by(["tenant", "tags[]"], ["A", "x"]).keys()).toEqual([[1]])
    expect(await outcomeOf(table.insert(3, { tenant: "A", name: "ADA" }))).toBe("taken")
    await table.insert(3, { tenant: "a", name: "ADA" })
  })

  // Releases up to 0.12 check no version. Only these guards keep a forgotten program from corrupting the indexes.
  test.each(indexedNames)("a new collection %s gets the same guards in its shape", async (name) => {
    await using sample = await openSample(archive)
    await using db = await reefkv.open()
    await db.in(defined[name]).putMany(members)
    const guardsIn = ({ index, partlyFolded, paths, withOptions }) => ({ index, partlyFolded, paths, withOptions })
    const saved = guardsIn(await storedShape(sample.db, name))
    expect(JSON.stringify(saved)).toContain("upgrade")
    expect(guardsIn(await storedShape(db, name))).toEqual(saved)
  })

  test.each(["upgrade", "downgrade"])("a half-rebuilt index stops writes, and is whole after the %s", async (call) => {
    await using sample = await openSample(archive)
    const { db } = sample
    expect(await storedShape(db, "slides")).toMatchObject(
      isFrom("0.14", archive)
        ? { converting: "running", migrations: 1 }
        : { suspended: ["at"], migrations: 1_001, realMigrations: 1 }
    )
    expect(await outcomeOf(db.in(defined.slides).insert(-1, { at: 5_296 }))).toBe("other-shape")
    await (call === "upgrade" ? db.upgrade(defined.slides) : db.downgrade(defined.slides, { migrations: 0 }))
    const [slides, shift] = call === "upgrade" ? [defined.slides, 1] : [defined.oldSlides, 0]
    expect(await db.in(slides).list().values()).toEqual(slidePositions.map((at) => ({ at: at + shift })))
    expect(await db.checkIndexes(slides)).toMatchObject({ entries: 300, faults: 0 })
    expect(await storedShape(db, "slides")).toMatchObject({ unique: ["at"], adding: [], migrations: shift })
  })

  test("serial ids continue after the block that a load has reserved", async () => {
    await using sample = await openSample(archive)
    expect(await sample.db.in(defined.tickets).create({})).toEqual({ id: 2_050 })
  })

  test("a lock is held until its lease ends", async () => {
    await using sample = await openSample(archive)
    const take = () => sample.db.lock(["report"], { ttl: "10s", wait: "1s" }, ({ token }) => token)
    expect(await outcomeOf(take())).toBe("deadline")
    advanceClock(sample.db, "36600d")
    expect(await take()).toBeGreaterThan(1n)
  })

  test("the scheduler knows the parent of a region that has not reported", async () => {
    using files = await unpack(archive)
    await upgraded(join(files.directory, "scheduler"))
    const cluster = new Cluster()
    await Effect.gen(function* () {
      const { engine } = yield* makeSqliteStore({ directory: join(files.directory, "scheduler") })
      yield* loadRegions(cluster, makeCommandLog(engine), [])
    }).pipe(Effect.scoped, Effect.runPromise)
    expect([...cluster.gaps.parents()]).toMatchObject([splitParent])
  })
})
