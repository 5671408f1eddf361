/** The tests through the strict front that take too long for the tier `system`. */
import { inPart } from "../../../../scripts/hunt/part.ts"
import { testOnTikv } from "./target.ts"

testOnTikv(
  inPart([
    "../../database/test/collections/shapes/indexDefaults",
    "../../database/test/collections/definitions/indexPaths",
    "../../database/test/collections/shapes/shapeRaces",
    "../../database/test/database/writeOrder",
    "../../database/test/collections/schemaChanges/deploys",
    "hermitage/embedded"
  ])
)
testOnTikv(
  inPart([
    "../../database/test/queues/taking",
    "../../database/test/queues/failures",
    "../../database/test/queues/ids",
    "../../database/test/queues/deadLetters",
    "../../database/test/queues/schedules",
    "../../database/test/queues/tools"
  ])
)
