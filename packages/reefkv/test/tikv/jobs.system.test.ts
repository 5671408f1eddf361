/** The tests of locks, queues and jobs on virtual time, through the strict front. long.test.ts has the slower ones. */
import { testOnTikv } from "./target.ts"

testOnTikv(["lock", "queue", "jobs/retries", "jobs/pausing", "jobs/slowLeases"])
