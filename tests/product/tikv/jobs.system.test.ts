/** The tests of locks, queues and jobs on virtual time, through the strict front. long.hunt.test.ts has the slower ones. */
import { testOnTikv } from "./target.ts"

testOnTikv([
  "../../database/test/locks/lock",
  "../../database/test/queues/queue",
  "../../database/test/queues/retries",
  "../../database/test/queues/pausing",
  "../../database/test/queues/races",
  "../../database/test/queues/slowLeases"
])
