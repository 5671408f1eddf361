/** An admin command ⇄ the `raft_cmdpb.AdminRequest` in its log entry. */
import { EMPTY, metapb, raft_cmdpb } from "@reefkv/wire"

const { AdminCmdType } = raft_cmdpb

/** One new region of a split: its start key, its id, and one peer id per peer of the parent, in the parent's order. */
export interface SplitPiece {
  readonly splitKey: Uint8Array
  readonly newRegionId: number
  readonly newPeerIds: ReadonlyArray<number>
}

export type AdminCommand =
  /** With `rightDerive` the right-most region keeps the parent's id, otherwise the left-most. */
  | { readonly type: "split"; readonly pieces: ReadonlyArray<SplitPiece>; readonly rightDerive: boolean }
  /** Freezes the source region of a merge. Proposed in the source's log. */
  | { readonly type: "prepareMerge"; readonly target: metapb.Region }
  /**
   * Merges the frozen region `source` into the target. Proposed in the target's log. `freezeIndex` is the index of the
   * source's PrepareMerge entry.
   */
  | { readonly type: "commitMerge"; readonly source: metapb.Region; readonly freezeIndex: number }
  /** Records that the target region will not take over the source. Proposed in the target's log. */
  | { readonly type: "abortMerge"; readonly sourceId: number }
  /** Unfreezes the source region of a merge. Proposed in the source's log. */
  | { readonly type: "rollbackMerge"; readonly freezeIndex: number }
  /** A membership change. An empty list of changes leaves the joint configuration. */
  | { readonly type: "changePeers"; readonly changes: ReadonlyArray<raft_cmdpb.ChangePeerRequest> }
  /** The log may be truncated up to and including `index`. */
  | { readonly type: "compactLog"; readonly index: number; readonly term: number }
  | { readonly type: "computeHash"; readonly context: Uint8Array }
  | {
      readonly type: "verifyHash"
      readonly index: number
      readonly hash: Uint8Array
      readonly context: Uint8Array
    }

export const adminRequestOf = (admin: AdminCommand): raft_cmdpb.AdminRequest => {
  switch (admin.type) {
    case "split":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.BatchSplit,
        splits: raft_cmdpb.BatchSplitRequest.create({
          rightDerive: admin.rightDerive,
          requests: admin.pieces.map((piece) =>
            raft_cmdpb.SplitRequest.create({
              splitKey: piece.splitKey,
              newRegionId: piece.newRegionId,
              newPeerIds: [...piece.newPeerIds]
            })
          )
        })
      })
    case "prepareMerge":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.PrepareMerge,
        prepareMerge: { minIndex: 0, target: admin.target }
      })
    case "commitMerge":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.CommitMerge,
        commitMerge: raft_cmdpb.CommitMergeRequest.create({ source: admin.source, commit: admin.freezeIndex })
      })
    case "abortMerge":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.AbortMerge,
        commitMerge: raft_cmdpb.CommitMergeRequest.create({ source: metapb.Region.create({ id: admin.sourceId }) })
      })
    case "rollbackMerge":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.RollbackMerge,
        rollbackMerge: { commit: admin.freezeIndex }
      })
    case "changePeers":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.ChangePeerV2,
        changePeerV2: { changes: [...admin.changes] }
      })
    case "compactLog":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.CompactLog,
        compactLog: { compactIndex: admin.index, compactTerm: admin.term, voterReplicatedIndex: 0 }
      })
    case "computeHash":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.ComputeHash,
        computeHash: { context: admin.context }
      })
    case "verifyHash":
      return raft_cmdpb.AdminRequest.create({
        cmdType: AdminCmdType.VerifyHash,
        verifyHash: { index: admin.index, hash: admin.hash, context: admin.context }
      })
  }
}

/** Converts the request to a command. Returns undefined if the command is unknown or has no body. */
export const adminCommandOf = (request: raft_cmdpb.AdminRequest): AdminCommand | undefined => {
  switch (request.cmdType) {
    case AdminCmdType.BatchSplit:
      if (request.splits === undefined) break
      return {
        type: "split",
        rightDerive: request.splits.rightDerive,
        pieces: request.splits.requests.map(({ splitKey, newRegionId, newPeerIds }) => ({
          splitKey,
          newRegionId,
          newPeerIds
        }))
      }
    case AdminCmdType.PrepareMerge:
      if (request.prepareMerge?.target?.regionEpoch === undefined) break
      return { type: "prepareMerge", target: request.prepareMerge.target }
    case AdminCmdType.CommitMerge:
      if (request.commitMerge?.source?.regionEpoch === undefined) break
      return { type: "commitMerge", source: request.commitMerge.source, freezeIndex: request.commitMerge.commit }
    case AdminCmdType.AbortMerge:
      if (request.commitMerge?.source === undefined) break
      return { type: "abortMerge", sourceId: request.commitMerge.source.id }
    case AdminCmdType.RollbackMerge:
      if (request.rollbackMerge === undefined) break
      return { type: "rollbackMerge", freezeIndex: request.rollbackMerge.commit }
    case AdminCmdType.ChangePeerV2:
      return { type: "changePeers", changes: request.changePeerV2?.changes ?? [] }
    case AdminCmdType.CompactLog:
      if (request.compactLog === undefined) break
      return { type: "compactLog", index: request.compactLog.compactIndex, term: request.compactLog.compactTerm }
    case AdminCmdType.ComputeHash:
      return { type: "computeHash", context: request.computeHash?.context ?? EMPTY }
    case AdminCmdType.VerifyHash:
      if (request.verifyHash === undefined) break
      return {
        type: "verifyHash",
        index: request.verifyHash.index,
        hash: request.verifyHash.hash,
        context: request.verifyHash.context
      }
  }
  return undefined
}
