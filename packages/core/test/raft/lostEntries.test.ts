/**
 * A leader that was elected by peers with lost logs lacks committed entries. A follower that has those entries must
 * report the loss.
 */
import { expect, test } from "bun:test"
import { MessageType, makeMessage } from "../../src/raft/message.ts"
import { RawNode } from "../../src/raft/rawNode.ts"
import { EntryKind } from "../../src/raft/types.ts"

const config = {
  electionTicks: 10,
  heartbeatTicks: 1,
  maxEntriesBytesPerMessage: 1_000,
  maxInflightMessages: 8,
  maxUncommittedBytes: 1_000,
  maxCommittedBytesPerReady: 1_000,
  preVote: true,
  checkQuorum: true,
  readOnly: "safe",
  random: () => 0
}
/** Entries up to 9 are committed in term 5, and compacted. */
const storage = {
  initialState: () => ({
    hardState: { term: 5, vote: 0, commit: 9 },
    confState: { voters: [1, 2, 3], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false }
  }),
  firstIndex: () => 10,
  lastIndex: () => 9,
  term: (index) => (index === 9 ? 5 : "compacted")
}

test.each([
  ["an entry of a later term at a committed index is refused", [6], "conflictsWithCommitted"],
  ["a late append of committed entries is not", [5, 5], undefined],
  ["nor is one whose later term begins after the commit index", [5, 5, 6], undefined]
])("%s", (_name, terms, refusal) => {
  const node = new RawNode(config, { id: 1, appliedIndex: 9 }, storage)
  const entries = terms.map((term, i) => ({ kind: EntryKind.normal, term, index: 8 + i, data: new Uint8Array(0) }))
  const append = makeMessage({ type: MessageType.append, to: 1, from: 2, term: 6, index: 7, logTerm: 5, entries })
  expect(node.step(append)).toBe(refusal)
})
