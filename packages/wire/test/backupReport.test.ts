import { expect, test } from "bun:test"
import { type BackupReport, backupAsOf, hasLongStopped } from "../src/index.ts"

const follower: BackupReport = {
  ...{ to: "archive", source: "follow", writer: "ctl", keyspace: "shop" },
  ...{ state: "following", lag_ms: 500, restorable: [], reported_ms: 0 }
}

test.each<[string, Partial<BackupReport>, number, boolean]>([
  ["runs far behind", { lag_ms: 90_000 }, 1_000, false],
  ["stops together with its cluster", { state: "stopped" }, 10_000, false],
  ["was stopped a minute ago", { state: "stopped" }, 60_000, true],
  ["was killed a minute ago", {}, 60_000, true],
  ["has just stopped, and uploads once an hour", { state: "stopped", lag_ms: 90_000, interval_ms: 3_600_000 }, 0, false]
])("whether a follower that %s has long stopped", (_name, fields, nowMs, expected) => {
  expect(hasLongStopped(backupAsOf({ ...follower, ...fields }, nowMs))).toBe(expected)
})
