/** The tests of watches and live queries, through the strict front. They wait 50 ms for a change, so TiKV resolves more often. */
import { testOnTikv } from "./target.ts"

testOnTikv(
  [
    "../../packages/database/test/collections/tables/watch",
    "../../packages/database/test/collections/tables/watchWaits",
    "../../packages/database/test/collections/tables/sharedWatches",
    "../../packages/database/test/live/live",
    "../../packages/database/test/queues/wakeUps"
  ],
  { resolveEveryMs: 10 }
)
