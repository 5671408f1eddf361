/** Human-readable descriptions of log entries, for debugging. */
import {
  decodeMemcomparable,
  eraftpb,
  fullBoundText,
  isMemcomparable,
  keyOfVersioned,
  keyText,
  type raft_cmdpb,
  TIMESTAMP_BYTES,
  timestampOf
} from "@reefkv/wire"
import { type Entry, EntryKind } from "../../raft/types.ts"
import type { WriteCommand } from "../contract/Router.ts"
import { type AdminCommand, CommandError, decodeCommand } from "./commandCodec.ts"
import { decodeConfChange } from "./confChangeCodec.ts"

const { ConfChangeType } = eraftpb

/** The maximum number of commands that are described for one entry. Further commands are only counted. */
const commandsShownMax = 8

/** Describes the entry in one line. If the entry cannot be decoded, the line gives the reason. */
export const describeEntry = (entry: Entry): string => {
  try {
    return textOfEntry(entry)
  } catch (error) {
    if (error instanceof CommandError) return `cannot be read: ${error.message}`
    throw error
  }
}

/** Describes membership changes, as in `peer 6 on store 4 becomes a voter, peer 3 is removed from store 1`. */
export const describeChanges = (changes: ReadonlyArray<raft_cmdpb.ChangePeerRequest>): string =>
  changes.length === 0
    ? "leaves the joint state"
    : changes
        .map(({ changeType, peer }) => {
          const { id, storeId } = peer ?? { id: 0, storeId: 0 }
          if (changeType === ConfChangeType.RemoveNode) return `peer ${id} is removed from store ${storeId}`
          return `peer ${id} on store ${storeId} becomes a ${changeType === ConfChangeType.AddNode ? "voter" : "learner"}`
        })
        .join(", ")

const textOfEntry = ({ data, kind }: Entry): string => {
  if (kind !== EntryKind.normal) {
    const command = data.length === 0 ? undefined : decodeCommand(decodeConfChange(data).context)
    const changes = command?.type === "admin" && command.admin.type === "changePeers" ? command.admin.changes : []
    return `members: ${describeChanges(changes)}`
  }
  const command = decodeCommand(data)
  switch (command.type) {
    case "empty":
      return "first entry of a leader"
    case "write": {
      const rest = command.commands.length - commandsShownMax
      const shown = command.commands.slice(0, commandsShownMax).map(writeText).join("; ")
      return rest > 0 ? `${shown}; and ${rest} more` : shown
    }
    case "admin":
      return adminText(command.admin)
  }
}

const writeText = (command: WriteCommand): string => {
  switch (command.type) {
    case "put":
      return `put ${storedKeyText(command.cf, command.key)} (${command.value.length} B)`
    case "delete":
      return `delete ${storedKeyText(command.cf, command.key)}`
    case "deleteRange": {
      const end = command.end.length === 0 ? "the end" : fullBoundText(command.end)
      return `delete ${command.cf} from ${fullBoundText(command.start)} to ${end}`
    }
  }
}

/** Formats a stored key. A transactional key is decoded, as in `lock a` or `write a @460…`. A raw key is not. */
const storedKeyText = (cf: WriteCommand["cf"], key: Uint8Array): string => {
  const family = cf === "default" || cf === "raw" ? "" : `${cf} `
  if (cf.startsWith("raw")) return `${family}${keyText(key)}`
  if (cf !== "lock" && key.length > TIMESTAMP_BYTES && isMemcomparable(keyOfVersioned(key))) {
    return `${family}${keyText(decodeMemcomparable(keyOfVersioned(key)))} @${timestampOf(key)}`
  }
  return `${family}${fullBoundText(key)}`
}

const adminText = (admin: AdminCommand): string => {
  switch (admin.type) {
    case "split":
      return `split at ${admin.pieces.map(({ newRegionId, splitKey }) => `${fullBoundText(splitKey)} (new region ${newRegionId})`).join(", ")}`
    case "prepareMerge":
      return `freeze for the merge into region ${admin.target.id}`
    case "commitMerge":
      return `take over region ${admin.source.id}`
    case "abortMerge":
      return `abort the merge of region ${admin.sourceId}`
    case "rollbackMerge":
      return `roll back the freeze of index ${admin.freezeIndex}`
    case "changePeers":
      return `members: ${describeChanges(admin.changes)}`
    case "compactLog":
      return `compact the log up to ${admin.index}`
    case "computeHash":
      return "compute the hash of the region"
    case "verifyHash":
      return `compare the hash of index ${admin.index}`
  }
}
