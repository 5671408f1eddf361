/** A feed that registers again, as after a change of the leader, on an engine with digests. */
import { afterAll, expect, spyOn, test } from "bun:test"
import { mkdtempSync, rmSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import { Watcher } from "../../network-client/src/watch/Watcher.ts"
import { openSql } from "../../reefkv/src/sql.ts"
import { RowChecks } from "../../storage/src/backup/RowChecks.ts"
import { ChangeScan } from "../../storage/src/feed/ChangeScan.ts"
import { RecentCommits } from "../../storage/src/feed/RecentCommits.ts"
import { compare, databases, items, many } from "./setUp.ts"

const start = databases()
const root = mkdtempSync(join(tmpdir(), "reefkv-resume-"))
afterAll(() => rmSync(root, { recursive: true, force: true }))

/** Returns the families whose digests the store has checked for the second registration. */
const resume = async (prepare) => {
  const { builds, db } = await start({ directory: mkdtempSync(join(root, "db-")) })
  await db.in(items).putMany(many(3))
  const demand = spyOn(Watcher.prototype, "demand")
  const sql = openSql(db, [items])
  await sql.ready()
  const [watcher] = demand.mock.contexts
  const [registration] = watcher.registered.values()
  watcher.release(registration)
  watcher.order.restart(registration.span)
  await db.in(items).put(3, { n: 3 })
  const verify = spyOn(RowChecks.prototype, "verify")
  prepare(watcher)
  watcher.start(registration.span)
  await sql.ready()
  return { builds, db, sql, families: verify.mock.calls.flatMap(([, reads]) => reads.map(({ cf }) => cf)) }
}

test("a SQL copy resumes without a check of all versions", async () => {
  const { builds, db, families, sql } = await resume(() => {})
  expect(families).toEqual(["lock"])
  expect(await compare(db, sql, items)).toHaveLength(4)
  expect(builds).toEqual(["items first-use"])
})

test.each([
  ["the scan has missed a commit", () => spyOn(ChangeScan.prototype, "commitIn").mockReturnValue(undefined)],
  ["the recent commits are unknown", () => spyOn(RecentCommits.prototype, "capture").mockReturnValue(() => undefined)],
  ["the region has a mismatch", () => spyOn(RowChecks.prototype, "ofRegion").mockReturnValueOnce({})],
  ["the feed has no position", (watcher) => spyOn(watcher.histories, "toCheck").mockReturnValue([])],
  ["the feed is a backup's", (watcher) => Reflect.deleteProperty(watcher.onDemand, "wantsQuickResume")]
])("the store checks all versions if %s", async (_, prepare) => {
  expect((await resume(prepare)).families).toEqual(["lock", "write"])
})
