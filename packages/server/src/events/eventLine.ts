/**
 * Formats each event as one readable line with a level, for the log, the playground and the dashboard. `info` is for
 * changes of the cluster, `debug` for frequent events and for single steps of a change.
 */

import type { StoreEvent } from "@reefkv/core"
import type { SchedulerEvent } from "@reefkv/scheduler"
import type { TransactionStep } from "@reefkv/storage"
import { boundText, counted, metapb, requestKeyText, shortSizeText } from "@reefkv/wire"

export type EventLevel = "debug" | "info" | "warning" | "error"

export interface EventLine {
  readonly level: EventLevel
  readonly text: string
}

const keyCharsMax = 28
/**
 * The most region ids that a line lists. This fits the largest size-based split, but a client can request a split into
 * thousands of regions.
 */
const idsMax = 11

const short = (text: string): string => (text.length <= keyCharsMax ? text : `${text.slice(0, keyCharsMax - 1)}…`)
const shortBound = (key: Uint8Array): string => short(boundText(key))
const region = ({ endKey, id, startKey }: metapb.Region): string =>
  `${id} [${shortBound(startKey) || "-∞"}, ${shortBound(endKey) || "+∞"})`
const stateName = (state: metapb.StoreState): string =>
  Object.entries(metapb.StoreState).find(([, value]) => value === state)?.[0] ?? String(state)
const listed = (words: ReadonlyArray<string | number>): string =>
  words.length < 2 ? words.join("") : `${words.slice(0, -1).join(", ")} and ${words.at(-1)}`
const idsText = (ids: ReadonlyArray<number>): string =>
  listed(ids.length <= idsMax ? ids : [...ids.slice(0, idsMax - 1), `${ids.length - idsMax + 1} more`])
const splitKeysText = (keys: ReadonlyArray<Uint8Array>): string =>
  listed(keys.length <= 2 ? keys.map(shortBound) : [shortBound(keys[0]!), `${keys.length - 1} more keys`])

const causeText = (cause: Extract<StoreEvent, { type: "SplitAsked" }>["cause"]): string => {
  switch (cause.type) {
    case "client":
      return "has a request from a client"
    case "scheduler":
      return "has a request from the scheduler"
    case "size":
      return `is ${cause.measured > cause.limit ? "" : "almost "}too large (${shortSizeText(cause.measured)}, limit ${shortSizeText(cause.limit)})`
    case "keys":
      return `has ${cause.measured > cause.limit ? "" : "almost "}too many keys (${cause.measured}, limit ${cause.limit})`
  }
}

/**
 * The causes of splits, which are appended to the operator's line. The store's own line cannot give the cause, because
 * the store only sees that the scheduler requests a split.
 */
const operatorCauses: Readonly<Record<string, string>> = {
  "split-hot-region": ", because of the region's load",
  "split-region": ", because a client asked for it"
}

const line = (level: EventLevel, text: string): EventLine => ({ level, text })

export const storeEventLine = (event: StoreEvent): EventLine => {
  switch (event.type) {
    case "StoreStarted":
      return line("info", `store ${event.storeId} started with ${counted(event.regions, "region")}`)
    case "StoreStopping":
      return line("info", `store ${event.storeId} is stopping and transfers ${counted(event.leaders, "leader")}`)
    case "DiskFull":
      return line("error", `store ${event.storeId} refuses writes: its disk has ${event.availableBytes} bytes left`)
    case "DiskHasRoom":
      return line(
        "info",
        `store ${event.storeId} accepts writes again: its disk has ${event.availableBytes} bytes left`
      )
    case "StoreBootstrapped":
      return line("info", `store ${event.storeId} bootstrapped the cluster with region ${event.region.id}`)
    case "SplitAsked":
      return line(
        "info",
        `region ${event.regionId} ${causeText(event.cause)}, and asks for ids to split at ${splitKeysText(event.splitKeys)}`
      )
    case "SplitRefused":
      return line("info", `region ${event.regionId} does not split: ${event.reason}`)
    case "SplitApplied":
      return line(
        "info",
        `region ${event.regionId} split into ${idsText(event.regions.map(({ id }) => id))} at ${splitKeysText(event.regions.slice(1).map(({ startKey }) => startKey))}`
      )
    case "MergeRefused":
      return line("info", `region ${event.regionId} does not merge into ${event.targetId}: ${event.reason}`)
    case "MergePrepared":
      return line(
        "info",
        `region ${event.regionId} prepares its merge into ${event.targetId} (log index ${event.index})`
      )
    case "MergeFrozen":
      return line(
        "debug",
        `region ${event.regionId} on store ${event.storeId} is frozen for its merge into ${event.targetId}`
      )
    case "MergeCommitted":
      return line("info", `region ${event.source.id} merged into ${region(event.region)}`)
    case "MergeAborted":
      return line("warning", `region ${event.regionId} aborted the merge of region ${event.sourceId}`)
    case "MergeRolledBack":
      return line("info", `region ${event.regionId} rolled back its merge into ${event.targetId}, and serves again`)
    case "LeaderElected":
      return line("info", `region ${event.regionId} is led by store ${event.storeId} (term ${event.term})`)
    case "LeaderLost":
      return line("debug", `region ${event.regionId} is no longer led by store ${event.storeId} (term ${event.term})`)
    case "ConfChangeApplied":
      return line("info", `region ${event.regionId}: ${event.summary}`)
    case "LeaderTransferStarted":
      return line("info", `region ${event.regionId} transfers its leadership to peer ${event.toPeerId}`)
    case "SnapshotSent":
      return event.ok
        ? line(
            "info",
            `region ${event.regionId}: store ${event.storeId} sent a snapshot of ${event.bytes} bytes to peer ${event.toPeerId}`
          )
        : line(
            "warning",
            `region ${event.regionId}: store ${event.storeId} failed to send a snapshot to peer ${event.toPeerId}${event.reason === undefined ? "" : `: ${event.reason}`}`
          )
    case "SnapshotApplied":
      return line(
        "debug",
        `region ${event.regionId}: store ${event.storeId} applied a snapshot of ${event.bytes} bytes (index ${event.index})`
      )
    case "SnapshotRefused":
      return event.wasReceiving
        ? line(
            "warning",
            `region ${event.regionId}: store ${event.storeId} failed to receive a snapshot: ${event.reason}`
          )
        : line("debug", `region ${event.regionId}: store ${event.storeId} rejected a snapshot: ${event.reason}`)
    case "RegionDestroyed":
      return line(
        event.cause === "merged" ? "debug" : "info",
        `region ${event.regionId} was removed from store ${event.storeId} (${event.cause})`
      )
    case "LogCompacted":
      return line(
        "debug",
        `region ${event.regionId} on store ${event.storeId}: log compacted up to index ${event.index}`
      )
    case "ReplicasDiffer":
      return line(
        "error",
        `region ${event.regionId}: the replicas differ at index ${event.index}, and none is halted because no majority is known: ${event.hashes}`
      )
    case "PeerDamaged":
      return line(
        "error",
        `region ${event.regionId}: peer ${event.peerId} on store ${event.storeId} is damaged: ${event.message}`
      )
    case "RegionCreated":
      return line(
        "debug",
        `region ${event.regionId} has a new peer ${event.peerId} on store ${event.storeId} (${event.cause})`
      )
    case "SplitChecked":
      return line(
        "debug",
        `region ${event.regionId} was measured: ${counted(event.keys, "key")}, ${counted(event.bytes, "byte")}, ${counted(event.splitKeys, "split key")}`
      )
    case "SplitKeyNotFound":
      return line("debug", `region ${event.regionId} has no middle key at which it could be split`)
    case "SplitProposed":
      return line(
        "debug",
        `region ${event.regionId} proposes its split (log index ${event.index}); new: ${idsText(event.newRegionIds)}`
      )
    case "ConfChangeProposed":
      return line("debug", `region ${event.regionId} proposes: ${event.summary} (log index ${event.index})`)
    case "SnapshotGenerated":
      return line(
        "debug",
        `region ${event.regionId}: store ${event.storeId} made a snapshot at index ${event.index} for peer ${event.toPeerId}`
      )
    case "ConsistencyChecked":
      return line(
        "debug",
        `region ${event.regionId} on store ${event.storeId}: hash ${event.hash} at index ${event.index}`
      )
    case "OperatorStepReceived":
      return line("debug", `region ${event.regionId}: store ${event.storeId} received the step: ${event.step}`)
  }
}

export const schedulerEventLine = (event: SchedulerEvent): EventLine => {
  switch (event.type) {
    case "ClusterBootstrapped":
      return line("info", `cluster ${event.clusterId} bootstrapped`)
    case "StoreJoined":
      return line("info", `store ${event.storeId} joined at ${event.address}`)
    case "StoreStateChanged":
      return line("info", `store ${event.storeId} is ${stateName(event.to)} now`)
    case "StoreLivenessChanged":
      return line(event.to === "alive" ? "info" : "warning", `store ${event.storeId} is ${event.to}`)
    case "StoreFaultChanged":
      return event.to === undefined
        ? line("info", `store ${event.storeId}: the fault ${event.from} has ended`)
        : line("warning", `store ${event.storeId} has a fault: ${event.to}`)
    case "OperatorStarted":
      return line(
        "info",
        `operator ${event.desc} for region ${event.regionId}: ${event.steps.join(", ")}${operatorCauses[event.desc] ?? ""}`
      )
    case "OperatorEnded":
      return line(
        "info",
        `operator ${event.desc} for region ${event.regionId} ended: ${event.outcome}${event.reason === "" ? "" : ` (${event.reason})`} after ${event.elapsedMs} ms`
      )
    case "SchedulingStarted":
      return line(
        "info",
        `scheduling starts: ${event.regionsReported} of ${counted(event.regionsKnown, "known region")} ${event.regionsReported === 1 ? "has" : "have"} reported`
      )
    case "RegionHeartbeatRefused":
      return line("debug", `a heartbeat of region ${event.regionId} was rejected: ${event.reason}`)
    case "RegionChanged":
      return line(
        "debug",
        `the scheduler knows region ${region(event.region)}, led by store ${event.leaderStoreId}, at version ${event.region.regionEpoch?.version ?? 0}, conf_ver ${event.region.regionEpoch?.confVer ?? 0}`
      )
    case "SplitIdsGiven":
      return line(
        "debug",
        `the scheduler gave region ${event.regionId} ids for its split: ${idsText(event.newRegionIds)}`
      )
    case "SplitRefused":
      return line("debug", `the scheduler gave region ${event.regionId} no ids for its split: ${event.reason}`)
    case "SplitReported":
      return line("debug", `the split into regions ${idsText(event.regionIds)} was reported to the scheduler`)
    case "OperatorStepSent":
      return line(
        "debug",
        `operator ${event.desc} for region ${event.regionId}: sent to store ${event.toStoreId}: ${event.step}`
      )
    case "OperatorStepDone":
      return line(
        "debug",
        `operator ${event.desc} for region ${event.regionId}: done after ${event.elapsedMs} ms: ${event.step}`
      )
  }
}

const stepWords: Readonly<Record<TransactionStep["step"], string>> = {
  lock: "locked",
  prewrite: "prewrote",
  commit: "committed",
  rollback: "rolled back",
  resolve: "resolved",
  check: "checked"
}

export const transactionStepLine = ({ error, keys, startTs, step }: TransactionStep): EventLine => {
  const of = keys.length === 0 ? "its keys" : keys.map((key) => short(requestKeyText(key))).join(", ")
  return error === ""
    ? line("debug", `transaction ${startTs} ${stepWords[step]} ${of}`)
    : line("debug", `transaction ${startTs}: ${step} of ${of} failed: ${error}`)
}
