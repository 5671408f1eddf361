/** The tests of watches and live queries, through the strict front. They wait 50 ms for a change, so TiKV resolves more often. */
import { testOnTikv } from "./target.ts"

testOnTikv(["watch", "watchWaits", "sharedWatches", "live", "wakeUps"], { resolveEveryMs: 10 })
