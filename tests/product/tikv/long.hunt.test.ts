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
    "hermitage/embedded"
  ])
)
testOnTikv(
  inPart([
    "../../packages/database/test/queues/taking",
    "../../packages/database/test/queues/failures",
    "../../packages/database/test/queues/ids",
    "../../packages/database/test/queues/deadLetters",
    "../../packages/database/test/queues/schedules",
    "../../packages/database/test/queues/tools"
  ])
)
