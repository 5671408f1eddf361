/** The tests of collections on virtual time, through the strict front. long.hunt.test.ts has the slower ones. */
import { testOnTikv } from "./target.ts"

testOnTikv([
  "../../database/test/collections/writes/create",
  "../../database/test/collections/writes/changeRow",
  "../../database/test/collections/rows/manyRows",
  "../../database/test/collections/lists/lists",
  "../../database/test/collections/find/find",
  "../../database/test/collections/reports/sort",
  "../../database/test/collections/reports/totals",
  "../../database/test/collections/bulk/load",
  "../../database/test/counters/counters",
  "../../database/test/counters/expiringCounters",
  "../../database/test/collections/rows/ttl",
  "../../database/test/collections/batches"
])
testOnTikv([
  "../../database/test/collections/definitions/indexOptions",
  "../../database/test/collections/schemaChanges/addedIndexes",
  "../../database/test/collections/schemaChanges/checkIndexes",
  "../../database/test/collections/queries/searches",
  "../../database/test/collections/schemaChanges/schemaChanges"
])
testOnTikv(["../../database/test/database/serializable"])
// Its live queries must see a row that lives for half a second.
testOnTikv(["../../database/test/collections/queries/counts"], { resolveEveryMs: 100 })
testOnTikv(["../../database/test/collections/references/commits", "../../database/test/collections/references/writes"])
