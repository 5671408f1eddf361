/**
 * Log compaction. The command is a log entry, so that every replica truncates its log at the same index. Apply only raises the
 * truncated index. The log-GC worker truncates the log after the applied data is durable (workers/logGc.ts).
 */

import type { AdminCommand } from "../codec/commandCodec.ts"
import type { AdminDone, Answer } from "../contract/Router.ts"
import type { AdminOutcome, PeerApply } from "../state/ApplyPass.ts"
import type { Peer } from "../state/Peer.ts"
import type { StoreState } from "../state/StoreState.ts"
import { proposeAdmin } from "./propose.ts"

export const proposeCompactLog = (
  store: StoreState,
  peer: Peer,
  index: number,
  deadlineMs: number,
  answer: Answer<AdminDone>
): void => {
  const term = index < peer.appliedIndex && index > 0 ? peer.storage.term(index) : "unavailable"
  if (term === "compacted") {
    store.answers.add(answer, { _tag: "AdminDone", regions: [peer.region] })
  } else if (term === "unavailable") {
    store.answers.add(answer, {
      _tag: "Refused",
      message: `region ${peer.regionId}: the log can be compacted below applied index ${peer.appliedIndex}, not at ${index}`
    })
  } else {
    proposeAdmin(store, peer, { type: "compactLog", index, term }, deadlineMs, answer)
  }
}

export const applyCompactLog = (
  apply: PeerApply,
  { index, term }: Extract<AdminCommand, { type: "compactLog" }>
): AdminOutcome => {
  // Ignore a late or repeated command. Also ignore an index past the applied index, because the log would lose entries
  // that are not applied yet.
  if (index > apply.truncatedIndex && index <= apply.appliedIndex) {
    apply.truncatedIndex = index
    apply.truncatedTerm = term
  }
  return { result: { _tag: "AdminDone", regions: [apply.region] } }
}
