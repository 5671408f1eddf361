/** The tests through the strict front that take too long for the tier `system`. */
import { inPart } from "../../../scripts/hunt/part.ts"
import { testOnTikv } from "./target.ts"

testOnTikv(
  inPart([
    "../../packages/database/test/collections/shapes/indexDefaults",
    "../../packages/database/test/collections/definitions/indexPaths",
    "../../packages/database/test/collections/shapes/shapeRaces",
    "../../packages/database/test/database/writeOrder",
    "../../packages/database/test/collections/schemaChanges/deploys",
    "../../packages/database/test/collections/writes/create",
    "../../packages/database/test/collections/rows/manyRows",
    "../../packages/database/test/collections/lists/lists",
    "../../packages/database/test/collections/reports/sort",
    "../../packages/database/test/collections/reports/totals",
    "../../packages/database/test/counters/expiringCounters",
    "../../packages/database/test/collections/batches",
    "../../packages/database/test/collections/definitions/indexOptions",
    "../../packages/database/test/collections/schemaChanges/addedIndexes",
    "../../packages/database/test/collections/schemaChanges/checkIndexes",
    "../../packages/database/test/collections/queries/searches",
    "../../packages/database/test/collections/references/writes",
    "hermitage/embedded"
  ])
)
// Its live queries must see a row that lives for half a second.
testOnTikv(inPart(["../../packages/database/test/collections/queries/counts"]), { resolveEveryMs: 100 })
testOnTikv(
  inPart([
    "../../packages/database/test/queues/retries",
    "../../packages/database/test/queues/pausing",
    "../../packages/database/test/queues/races",
    "../../packages/database/test/queues/slowLeases",
    "../../packages/database/test/queues/taking",
    "../../packages/database/test/queues/failures",
    "../../packages/database/test/queues/ids",
    "../../packages/database/test/queues/deadLetters",
    "../../packages/database/test/queues/schedules",
    "../../packages/database/test/queues/tools"
  ])
)
