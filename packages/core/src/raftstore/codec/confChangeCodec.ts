/**
 * Raft's `ConfChangeV2` ⇄ the data of a `confChangeV2` entry, an `eraftpb.ConfChangeV2`. Raft reads the changes. The context
 * holds the region's complete `changePeers` command (commandCodec.ts), as in TiKV.
 */
import { decode, encode, eraftpb, type raft_cmdpb } from "@reefkv/wire"
import type { ConfChangeSingle, ConfChangeTransition, ConfChangeV2 } from "../../raft/types.ts"
import { CommandError } from "./commandCodec.ts"

const changeTypes: ReadonlyArray<ConfChangeSingle["type"]> = ["addNode", "removeNode", "addLearnerNode"]
const transitions: ReadonlyArray<ConfChangeTransition> = ["auto", "implicit", "explicit"]

/**
 * Raft's conf change for a `changePeers` command. One change takes effect directly. Several changes enter a joint
 * configuration, which the leader leaves later by a command without changes. Source: tikv `ChangePeerI::to_confchange`.
 */
export const confChangeOf = (
  changes: ReadonlyArray<raft_cmdpb.ChangePeerRequest>,
  context: Uint8Array
): ConfChangeV2 => ({
  transition: changes.length > 1 ? "explicit" : "auto",
  changes: changes.map((change) => ({
    type: changeTypes[change.changeType] ?? invalidChange(change.changeType),
    nodeId: change.peer?.id ?? 0
  })),
  context
})

export const encodeConfChange = (change: ConfChangeV2): Uint8Array =>
  encode(eraftpb.ConfChangeV2, {
    transition: transitions.indexOf(change.transition),
    changes: change.changes.map(({ type, nodeId }) => ({ changeType: changeTypes.indexOf(type), nodeId })),
    context: change.context
  })

/** Decodes a conf change entry. Empty data is a leave-joint entry that Raft itself proposed. Throws CommandError. */
export const decodeConfChange = (data: Uint8Array): ConfChangeV2 => {
  const record = decodeRecord(data)
  return {
    transition: transitions[record.transition] ?? invalidChange(record.transition),
    changes: record.changes.map(({ changeType, nodeId }) => ({
      type: changeTypes[changeType] ?? invalidChange(changeType),
      nodeId
    })),
    context: record.context
  }
}

const decodeRecord = (data: Uint8Array): eraftpb.ConfChangeV2 => {
  try {
    return decode(eraftpb.ConfChangeV2, data)
  } catch (cause) {
    throw new CommandError({ message: "the entry is not an eraftpb.ConfChangeV2", cause })
  }
}

const invalidChange = (number: number): never => {
  throw new CommandError({ message: `unknown conf change type or transition ${number}` })
}
