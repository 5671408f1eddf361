/** Tests of the test. A program that syncs correctly must pass, and one whose syncs are missing must lose data. */
import { Database } from "bun:sqlite"
import { ok } from "node:assert"
import { holds, serve } from "./embedded.ts"
import type { Check, Scenario, Scenarios, Step } from "./Scenario.ts"
import { noise } from "./Shop.ts"

const plainSqlite = (synchronous: "full" | "off"): Scenario => {
  const createTable = "create table if not exists t(n integer primary key, text unique)"
  const insert: Step = async ({ root }, ack) => {
    using db = new Database(`${root}/plain.db`)
    for (const mode of ["truncate", "wal"]) {
      db.run(
        `pragma synchronous = ${synchronous}; pragma journal_mode = ${mode}; pragma wal_autocheckpoint = 20; ${createTable}`
      )
      for (let n = 0; n < 15; n++) {
        ack("row", Number(db.run("insert into t(text) values (?)", [noise(mode + n, 3_000)]).lastInsertRowid))
      }
    }
  }
  const check: Check = async ({ root }, acked) => {
    using db = new Database(`${root}/plain.db`)
    ok(String(db.query("pragma integrity_check").values()) === "ok", "wrong: the file is damaged")
    db.run(createTable)
    ok(db.query("select n from t").values().length >= acked("row"), "lost: rows")
  }
  return { steps: [insert], check, share: 3 }
}

const ignoring = (ignoredSyncs: RegExp): Scenario => ({
  steps: [serve(3)],
  check: holds(),
  ignoredSyncs,
  mustFailWith: /^lost:/,
  share: 0.2
})

export const controls: Scenarios = {
  "sqlite-full": plainSqlite("full"),
  "sqlite-off": { ...plainSqlite("off"), mustFailWith: /^lost:/ },
  "no-syncs": ignoring(/^/),
  // Only the sync that makes the name of the new directory durable.
  "no-parent-sync": ignoring(/^$/)
}
