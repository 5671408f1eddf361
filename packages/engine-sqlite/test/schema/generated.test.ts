import { expect, test } from "bun:test"
import { dataMigrations, raftMigrations } from "../../src/generated/migrations.ts"
import * as statements from "../../src/generated/statements.ts"
import * as data from "../../src/queries/data.ts"
import * as digests from "../../src/queries/digests.ts"
import { migrationsOf } from "../../src/schema/migrations.ts"
import { dataVersions, raftVersions } from "../../src/schema/versions.ts"

test("the generated modules put shared statements together to exactly drizzle's SQL", () => {
  expect(dataMigrations).toEqual(migrationsOf("data.db", dataVersions))
  expect(raftMigrations).toEqual(migrationsOf("raft.db", raftVersions))
  const generated = { ...statements }
  for (const [name, { texts }] of Object.entries({ ...data, ...digests }))
    for (const [args, text] of texts) expect(generated[name](...args.split(","))).toBe(text)
})
