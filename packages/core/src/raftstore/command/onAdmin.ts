/** Checks an admin request and passes it to the file of its command. */

import type { AdminRequest } from "../contract/Router.ts"
import {
  checkRequest,
  type Needs,
  needsOfCompact,
  needsOfConfChange,
  needsOfSplit,
  needsOfTransfer
} from "../peer/requestChecks.ts"
import type { StoreState } from "../state/StoreState.ts"
import type { StoreMessage } from "../state/storeMessage.ts"
import { admit, deadlineOf } from "./admit.ts"
import { proposeCompactLog } from "./compactLog.ts"
import { proposeConfChange } from "./confChange.ts"
import { computeHashCommand } from "./consistency/protocol.ts"
import { startMerge } from "./merge/prepare.ts"
import { proposeAdmin } from "./propose.ts"
import { askSplit } from "./split.ts"
import { transferLeader } from "./transferLeader.ts"

const needsOf = (command: AdminRequest["command"]): Needs => {
  switch (command.type) {
    case "split":
    case "merge":
      return needsOfSplit
    case "changePeers":
    case "leaveJoint":
      return needsOfConfChange
    case "transferLeader":
      return needsOfTransfer
    case "compactLog":
    case "consistencyCheck":
      return needsOfCompact
  }
}

export const onAdmin = (
  store: StoreState,
  message: Extract<StoreMessage, { readonly type: "admin" }>,
  sender: "client" | "scheduler"
): void => {
  const { answer, request } = message
  const { command, header } = request
  const peer = admit(store, message, (found) => checkRequest(store, found, header, needsOf(command)))
  if (peer === undefined) return
  const deadlineMs = deadlineOf(store, header)
  store.touch(peer)
  switch (command.type) {
    case "split":
      askSplit(store, peer, command.splitKeys, { type: sender }, deadlineMs, answer)
      break
    case "merge":
      startMerge(store, peer, command.target, answer)
      break
    case "changePeers":
      proposeConfChange(store, peer, command.changes, deadlineMs, answer)
      break
    case "leaveJoint":
      proposeConfChange(store, peer, [], deadlineMs, answer)
      break
    case "transferLeader":
      transferLeader(store, peer, command.peer, answer)
      break
    case "compactLog":
      proposeCompactLog(store, peer, command.index, deadlineMs, answer)
      break
    case "consistencyCheck":
      proposeAdmin(store, peer, computeHashCommand, deadlineMs, answer)
  }
}
