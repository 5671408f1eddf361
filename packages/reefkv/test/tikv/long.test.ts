/** The tests through the strict front that take too long for the tier `system`. */
import { testOnTikv } from "./target.ts"

testOnTikv(["indexDefaults", "indexPaths", "shapeRaces", "writeOrder", "deploys", "hermitage/embedded"])
testOnTikv(["jobs/taking", "jobs/failures", "jobs/ids", "jobs/deadLetters", "jobs/schedules", "jobs/tools"])
