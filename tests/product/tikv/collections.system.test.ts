/** The tests of collections on virtual time, through the strict front. long.hunt.test.ts has the slower ones. */
import { testOnTikv } from "./target.ts"

testOnTikv([
  "../../packages/database/test/collections/writes/create",
  "../../packages/database/test/collections/writes/changeRow",
  "../../packages/database/test/collections/rows/manyRows",
  "../../packages/database/test/collections/lists/lists",
  "../../packages/database/test/collections/find/find",
  "../../packages/database/test/collections/reports/sort",
  "../../packages/database/test/collections/reports/totals",
  "../../packages/database/test/collections/bulk/load",
  "../../packages/database/test/counters/counters",
  "../../packages/database/test/counters/expiringCounters",
  "../../packages/database/test/collections/rows/ttl",
  "../../packages/database/test/collections/batches"
])
testOnTikv([
  "../../packages/database/test/collections/definitions/indexOptions",
  "../../packages/database/test/collections/schemaChanges/addedIndexes",
  "../../packages/database/test/collections/schemaChanges/checkIndexes",
  "../../packages/database/test/collections/queries/searches",
  "../../packages/database/test/collections/schemaChanges/schemaChanges"
])
testOnTikv(["../../packages/database/test/database/serializable"])
// Its live queries must see a row that lives for half a second.
testOnTikv(["../../packages/database/test/collections/queries/counts"], { resolveEveryMs: 100 })
testOnTikv([
  "../../packages/database/test/collections/references/commits",
  "../../packages/database/test/collections/references/writes"
])
