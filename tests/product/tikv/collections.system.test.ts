/** The tests of collections on virtual time, through the strict front. long.hunt.test.ts has the slower ones. */
import { testOnTikv } from "./target.ts"

testOnTikv([
  "../../packages/database/test/collections/writes/changeRow",
  "../../packages/database/test/collections/find/find",
  "../../packages/database/test/collections/bulk/load",
  "../../packages/database/test/counters/counters",
  "../../packages/database/test/collections/rows/ttl",
  "../../packages/database/test/collections/schemaChanges/schemaChanges",
  "../../packages/database/test/database/serializable",
  "../../packages/database/test/collections/references/commits"
])
