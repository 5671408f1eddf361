/** The tests of locks, queues and jobs on virtual time, through the strict front. long.hunt.test.ts has the slower ones. */
import { testOnTikv } from "./target.ts"

testOnTikv(["../../packages/database/test/locks/lock", "../../packages/database/test/queues/queue"])
