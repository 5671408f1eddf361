/** What makes ReefKV look like TiKV and PD. A request passes the layers from the top, and its reply from the bottom. */
import { apiVersions } from "./apiVersions.ts"
import { collectedReads } from "./collectedReads.ts"
import { fatalWrites } from "./fatalWrites.ts"
import { feed } from "./feed.ts"
import { futureTimestamps } from "./futureTimestamps.ts"
import { lockWaits } from "./lockWaits.ts"
import { lostLocks } from "./lostLocks.ts"
import { memoryLocks } from "./memoryLocks.ts"
import { onlyKvproto } from "./onlyKvproto.ts"
import { pdHttp } from "./pdHttp.ts"
import { plainCommands } from "./plainCommands.ts"
import { releasedReplies } from "./releasedReplies.ts"
import { reverseScans } from "./reverseScans.ts"
import { safePoints } from "./safePoints.ts"
import { staleReads } from "./staleReads.ts"

export const behaviours = [
  onlyKvproto,
  releasedReplies,
  apiVersions,
  fatalWrites,
  futureTimestamps,
  staleReads,
  memoryLocks,
  collectedReads,
  reverseScans,
  plainCommands,
  lostLocks,
  lockWaits,
  safePoints,
  // Each has methods of its own, so their order does not matter.
  feed,
  pdHttp
] as const

type HooksOf<All> = All extends readonly [(tikv: never) => { hooks?: infer First }, ...infer Rest]
  ? First & HooksOf<Rest>
  : unknown
export type Hooks = HooksOf<typeof behaviours>
