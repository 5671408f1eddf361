import { expect, test } from "bun:test"
import { dataMigrations, raftMigrations } from "../../src/generated/migrations.ts"
import { rowTotals } from "../../src/generated/statements.ts"
import * as digests from "../../src/queries/digests.ts"
import { migrationsOf } from "../../src/schema/migrations.ts"
import { dataVersions, raftVersions } from "../../src/schema/versions.ts"

test("the generated modules put shared statements together to exactly drizzle's SQL", () => {
  expect(dataMigrations).toEqual(migrationsOf("data.db", dataVersions))
  expect(raftMigrations).toEqual(migrationsOf("raft.db", raftVersions))
  for (const [args, text] of digests.rowTotals.texts) expect(rowTotals(...args.split(","))).toBe(text)
})
