import type { Holds } from "../history/Holds.ts"
import type { KeptVersions } from "../history/KeptVersions.ts"
import type { TxnRequests } from "../requests/TxnRequests.ts"

/** The client's state that reads use. */
export interface ReadParts extends TxnRequests {
  readonly holds: Holds
  readonly kept: KeptVersions
}
