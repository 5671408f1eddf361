/** The messages in a store's mailbox. */
import type { pdpb, RegionId, raft_serverpb, StoreId } from "@reefkv/wire"
import type { RecoveryDue } from "../contract/Recovery.ts"
import type {
  AdminDone,
  AdminRequest,
  Answer,
  ReadDone,
  ReadRequest,
  SnapshotRefused,
  WriteDone,
  WriteRequest
} from "../contract/Router.ts"
import type { StagedSnapshot } from "../workers/snapshot/stage.ts"
import type { IncomingSnapshot } from "./IncomingSnapshots.ts"

export type StoreMessage =
  | { readonly type: "raft"; readonly messages: ReadonlyArray<raft_serverpb.RaftMessage> }
  | { readonly type: "write"; readonly request: WriteRequest; readonly answer: Answer<WriteDone> }
  | { readonly type: "read"; readonly request: ReadRequest; readonly answer: Answer<ReadDone> }
  | { readonly type: "admin"; readonly request: AdminRequest; readonly answer: Answer<AdminDone> }
  | { readonly type: "recover"; readonly due: RecoveryDue }
  | { readonly type: "tick" }
  /** The store has gathered writes for long enough: see state/Gathering.ts. */
  | { readonly type: "roundTimeout" }
  | { readonly type: "unreachable"; readonly storeId: StoreId; readonly isClosed: boolean }
  | { readonly type: "operatorStep"; readonly step: pdpb.RegionHeartbeatResponse }
  /** Another store wants to send a snapshot. Answered with the snapshot's record, or with the reason to reject it. */
  | {
      readonly type: "snapshotOpened"
      readonly head: raft_serverpb.RaftMessage
      readonly answer: (opened: IncomingSnapshot | SnapshotRefused) => void
    }
  /** All chunks are staged. Answered with undefined if Raft accepts the snapshot. */
  | {
      readonly type: "snapshotStaged"
      readonly head: raft_serverpb.RaftMessage
      readonly staged: StagedSnapshot
      readonly answer: (refusal: SnapshotRefused | undefined) => void
    }
  /** The stream has ended without an accepted snapshot, and its staged chunks are deleted. */
  | { readonly type: "snapshotClosed"; readonly regionId: RegionId }
  /** A graceful stop begins; `onReady` is called when the store can be closed. */
  | { readonly type: "prepareStop"; readonly onReady: () => void }
  /** The result of a worker. `run` may change any state of the store. */
  | { readonly type: "result"; readonly run: () => void }

/** A request that can wait for the end of a leader transfer: see command/heldRequests.ts. */
export type HeldRequest = Extract<StoreMessage, { readonly type: "write" | "read" }>

/** The weight with which a message counts against the mailbox's bound. */
export const weightOf = (message: StoreMessage): number => (message.type === "raft" ? message.messages.length : 1)
