/** The tests of watches and live queries, through the strict front. They wait 50 ms for a change, so TiKV resolves more often. */
import { testOnTikv } from "./target.ts"

testOnTikv(
  [
    "../../database/test/collections/tables/watch",
    "../../database/test/collections/tables/watchWaits",
    "../../database/test/collections/tables/sharedWatches",
    "../../database/test/live/live",
    "../../database/test/queues/wakeUps"
  ],
  { resolveEveryMs: 10 }
)
