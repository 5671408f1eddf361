/** The tests of collections on virtual time, through the strict front. long.test.ts has the slower ones. */
import { testOnTikv } from "./target.ts"

testOnTikv(["create", "changeRow", "manyRows", "lists", "load", "counters", "expiringCounters", "ttl", "batches"])
testOnTikv(["indexOptions", "addedIndexes", "checkIndexes", "searches", "schemaChanges"])
testOnTikv(["serializable"])
// Its live queries must see a row that lives for half a second.
testOnTikv(["counts"], { resolveEveryMs: 100 })
