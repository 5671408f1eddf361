/** Followers on several machines, each with its own folder under the same path. */
import { expect, test } from "bun:test"
import { join } from "node:path"
import { forgetArchive, makeMemoryArchive } from "@reefkv/backup"
import { makeWorkplace } from "@reefkv/node/testing"
import { replacedBy } from "@reefkv/wire"
import { Effect } from "effect"
import { writeReport } from "../../../packages/backup/src/service/reportFiles.ts"
import { statusOfAll } from "../../../packages/reefkv/src/backup/BackupAlarm.ts"
import { open } from "../../../packages/reefkv/src/index.ts"
import { loadBackupReports } from "../../../packages/scheduler/src/state/BackupReports.ts"
import { backupMetrics } from "../../../packages/server/src/pd/http/backupRoutes.ts"
import { inWorld, keysAt, moment, safePointMsOf, startWriter, typesOf } from "../writerWorld.ts"

/** Without a place, a writer keeps its marks as release 0.10 does. */
const visit = Effect.fnUntraced(function* (store, archive, place?) {
  const writer = yield* startWriter(store, { ...archive, place })
  yield* writer.flush
  yield* writer.close
  return typesOf(writer)
})

test.each(["b", undefined])("a stopped follower keeps its hold when one in the place %p starts", (place) =>
  inWorld(function* ({ archive, skip, store }) {
    yield* visit(store, archive, "a")
    for (const key of ["1", "2"]) yield* store.write({ key })
    const writtenMs = yield* moment
    yield* skip(3_600_000)
    const ofOther = yield* visit(store, makeMemoryArchive(), place)
    yield* skip(3_600_000)
    expect(yield* safePointMsOf(store)).toBeLessThan(writtenMs)
    expect([yield* visit(store, archive, "a"), ofOther]).toEqual([[], ["base"]])
    expect(yield* keysAt(archive)).toEqual({ key: "2" })
  })()
)

test(
  "an upgrade, a new name and an emptied folder leave no hold behind, and forgetting spares running followers",
  inWorld(function* ({ archive, store }) {
    const holds = new Set()
    const { records } = store.endpoint
    const update = (changes) => {
      if (changes.hold) holds[changes.hold.ttlSeconds > 0n ? "add" : "delete"](changes.hold.id)
      return records.update(changes)
    }
    const watched = { endpoint: { ...store.endpoint, records: { ...records, update } } }
    for (const place of [undefined, "a", "renamed"]) yield* visit(watched, archive, place)
    expect(yield* visit(watched, makeMemoryArchive(), "renamed")).toContain("gap")
    expect(holds.size).toBe(1)
    const [log] = holds
    for (const place of [undefined, "b"]) yield* visit(watched, makeMemoryArchive(), place)
    yield* forgetArchive(watched.endpoint, archive, [{ log }, {}])
    expect(holds.size).toBe(2)
    yield* forgetArchive(watched.endpoint, archive, [{ log }])
    expect([...holds]).toEqual([log])
  })
)

const following = {
  to: "/backup",
  source: "follow",
  writer: "host",
  state: "following",
  lag_ms: 0,
  restorable: [],
  reported_ms: 0
}

test("each archive has one report, and a stalled one shows until it is forgotten", () =>
  Effect.gen(function* () {
    let nowMs = 0
    const backups = yield* loadBackupReports(
      { getRecord: () => Effect.undefined, putRecord: () => Effect.void },
      () => nowMs
    )
    for (const [event, log, place, expected] of [
      ["a and b run 0.10", undefined, undefined, "old"],
      ["a is upgraded", "a1", "a", "a1"],
      ["b reports", undefined, undefined, "old a1"],
      ["a reports", "a1", "a", "old a1"],
      ["b is upgraded", "b1", "b", "a1 b1"],
      ["a is renamed", "a1", "renamed", "a1 b1"],
      ["a is emptied", "a2", "renamed", "a2 b1"]
    ]) {
      yield* backups.report({ ...following, log, place })
      expect(
        backups
          .all()
          .map(({ log }) => log ?? "old")
          .join(" "),
        event
      ).toBe(expected)
    }
    nowMs = 60_000
    yield* backups.report({ ...following, log: "a2", place: "renamed" })
    const problem = expect.stringContaining("archive b1")
    expect(statusOfAll(backups.all(), "cluster")).toMatchObject({ state: "stopped", problem })
    expect(backupMetrics(backups.all())[0].samples).toEqual([{ labels: { archive: "/backup" }, value: 60 }])
    yield* backups.report({ ...following, source: "option", to: "s3://b" })
    expect(statusOfAll(backups.all(), "cluster")).toMatchObject({ to: "s3://b", state: "following", problem })
    yield* backups.forget("/backup", { onlyStopped: true })
    expect(backups.all().map(({ state }) => state)).toEqual(["following", "following"])
  }).pipe(Effect.runPromise))

test("the option of a cluster replaces the reports of all followers with its path", () => {
  const known = ["a", "b"].map((place) => ({ ...following, log: `${place}1`, place }))
  expect(replacedBy({ ...following, source: "option" }, [...known, { ...following, to: "/other" }])).toEqual(known)
})

test("the option of a directory does not hide its stalled follower", async () => {
  await using workplace = makeWorkplace()
  const [directory, to] = ["db", "archive"].map((name) => join(workplace.directory, name))
  await using db = await open(directory, { backup: { to }, onEvent() {} })
  writeReport(directory, following)
  expect(await db.backupStatus()).toMatchObject({ to, problem: expect.stringContaining("/backup is stalled") })
})
