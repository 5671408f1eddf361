/**
 * Generated from proto/metapb.proto by `bun run generate`; do not edit.
 *
 * Cluster, store, region and peer: the nouns every other file points at.
 */

import type { Codec } from "../codec/Codec.ts"
import { EMPTY, type Reader } from "../codec/Reader.ts"
import type { Writer } from "../codec/Writer.ts"

export const StoreState = {
  Up: 0,
  Offline: 1,
  Tombstone: 2
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type StoreState = (typeof StoreState)[keyof typeof StoreState] | (number & {})

export const NodeState = {
  Preparing: 0,
  Serving: 1,
  Removing: 2,
  Removed: 3
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type NodeState = (typeof NodeState)[keyof typeof NodeState] | (number & {})

export const PeerRole = {
  Voter: 0,
  Learner: 1,
  IncomingVoter: 2,
  DemotingVoter: 3
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type PeerRole = (typeof PeerRole)[keyof typeof PeerRole] | (number & {})

/** ReefKV's own: whether a store stays. docs/internals/decisions/0044-extra-nodes.md */
export const Tenure = {
  Permanent: 0,
  /** An extra node, which holds a minority of each region. */
  Sharing: 1,
  /** An extra node inside an application, which holds only the replicas that have no other place. */
  Spare: 2
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type Tenure = (typeof Tenure)[keyof typeof Tenure] | (number & {})

export interface Cluster {
  id: bigint
  maxPeerCount: number
}

function makeCluster(partial: Partial<Cluster> = {}): Cluster {
  return {
    id: partial.id ?? 0n,
    maxPeerCount: partial.maxPeerCount ?? 0
  }
}

export function writeCluster(m: Cluster, w: Writer): void {
  if (m.maxPeerCount !== 0) {
    w.uint32(m.maxPeerCount)
    w.tag(16)
  }
  if (m.id !== 0n) {
    w.uint64(m.id)
    w.tag(8)
  }
}

export function readCluster(r: Reader, end: number): Cluster {
  const m: Cluster = {
    id: 0n,
    maxPeerCount: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint64()
        break
      case 16:
        m.maxPeerCount = r.uint32()
        break
      default:
        r.unknown(tag, "metapb.Cluster", [1, 2])
    }
  }
  return m
}

export const Cluster: Codec<Cluster> = {
  name: "metapb.Cluster",
  create: makeCluster,
  encode: writeCluster,
  decode: readCluster
}

export interface StoreLabel {
  key: string
  value: string
}

function makeStoreLabel(partial: Partial<StoreLabel> = {}): StoreLabel {
  return {
    key: partial.key ?? "",
    value: partial.value ?? ""
  }
}

export function writeStoreLabel(m: StoreLabel, w: Writer): void {
  if (m.value !== "") {
    w.string(m.value)
    w.tag(18)
  }
  if (m.key !== "") {
    w.string(m.key)
    w.tag(10)
  }
}

export function readStoreLabel(r: Reader, end: number): StoreLabel {
  const m: StoreLabel = {
    key: "",
    value: ""
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.key = r.string()
        break
      case 18:
        m.value = r.string()
        break
      default:
        r.unknown(tag, "metapb.StoreLabel", [1, 2])
    }
  }
  return m
}

export const StoreLabel: Codec<StoreLabel> = {
  name: "metapb.StoreLabel",
  create: makeStoreLabel,
  encode: writeStoreLabel,
  decode: readStoreLabel
}

export interface Store {
  id: number
  address: string
  state: StoreState
  labels: StoreLabel[]
  version: string
  peerAddress: string
  statusAddress: string
  gitHash: string
  startTimestamp: number
  deployPath: string
  lastHeartbeat: bigint
  physicallyDestroyed: boolean
  /** Deprecated. */
  nodeState: NodeState
  /** ReefKV's own, in PutStore and in the response to GetStore. */
  run: StoreRun | undefined
  /** ReefKV's own: `host:port` of the node that runs the store; empty for a store in a process of its own. */
  nodeAddress: string
  /** ReefKV's own. */
  tenure: Tenure
  /** ReefKV's own, in the response to GetStore: the store is an extra one, and has replicas that can move away. */
  canHandOver: boolean
  /** ReefKV's own: V1, V1TTL, V2 or DUAL. Empty for the stores of older releases. */
  apiVersion: string
  /** ReefKV's own: the kind of its storage engine. Empty for the stores of older releases. */
  engine: string
  /** ReefKV's own: its engine is not durable, so its data and its id end with its process. */
  isVolatile: boolean
}

function makeStore(partial: Partial<Store> = {}): Store {
  return {
    id: partial.id ?? 0,
    address: partial.address ?? "",
    state: partial.state ?? 0,
    labels: partial.labels ?? [],
    version: partial.version ?? "",
    peerAddress: partial.peerAddress ?? "",
    statusAddress: partial.statusAddress ?? "",
    gitHash: partial.gitHash ?? "",
    startTimestamp: partial.startTimestamp ?? 0,
    deployPath: partial.deployPath ?? "",
    lastHeartbeat: partial.lastHeartbeat ?? 0n,
    physicallyDestroyed: partial.physicallyDestroyed ?? false,
    nodeState: partial.nodeState ?? 0,
    run: partial.run,
    nodeAddress: partial.nodeAddress ?? "",
    tenure: partial.tenure ?? 0,
    canHandOver: partial.canHandOver ?? false,
    apiVersion: partial.apiVersion ?? "",
    engine: partial.engine ?? "",
    isVolatile: partial.isVolatile ?? false
  }
}

export function writeStore(m: Store, w: Writer): void {
  if (m.isVolatile) {
    w.bool(m.isVolatile)
    w.tag(16096)
  }
  if (m.engine !== "") {
    w.string(m.engine)
    w.tag(16090)
  }
  if (m.apiVersion !== "") {
    w.string(m.apiVersion)
    w.tag(16082)
  }
  if (m.canHandOver) {
    w.bool(m.canHandOver)
    w.tag(16024)
  }
  if (m.tenure !== 0) {
    w.int32(m.tenure)
    w.tag(16016)
  }
  if (m.nodeAddress !== "") {
    w.string(m.nodeAddress)
    w.tag(16010)
  }
  if (m.run !== undefined) {
    const start = w.mark()
    writeStoreRun(m.run, w)
    w.lengthSince(start)
    w.tag(16002)
  }
  if (m.nodeState !== 0) {
    w.int32(m.nodeState)
    w.tag(104)
  }
  if (m.physicallyDestroyed) {
    w.bool(m.physicallyDestroyed)
    w.tag(96)
  }
  if (m.lastHeartbeat !== 0n) {
    w.int64(m.lastHeartbeat)
    w.tag(88)
  }
  if (m.deployPath !== "") {
    w.string(m.deployPath)
    w.tag(82)
  }
  if (m.startTimestamp !== 0) {
    w.int53(m.startTimestamp)
    w.tag(72)
  }
  if (m.gitHash !== "") {
    w.string(m.gitHash)
    w.tag(66)
  }
  if (m.statusAddress !== "") {
    w.string(m.statusAddress)
    w.tag(58)
  }
  if (m.peerAddress !== "") {
    w.string(m.peerAddress)
    w.tag(50)
  }
  if (m.version !== "") {
    w.string(m.version)
    w.tag(42)
  }
  for (let i = m.labels.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeStoreLabel(m.labels[i]!, w)
    w.lengthSince(start)
    w.tag(34)
  }
  if (m.state !== 0) {
    w.int32(m.state)
    w.tag(24)
  }
  if (m.address !== "") {
    w.string(m.address)
    w.tag(18)
  }
  if (m.id !== 0) {
    w.uint53(m.id)
    w.tag(8)
  }
}

export function readStore(r: Reader, end: number): Store {
  const m: Store = {
    id: 0,
    address: "",
    state: 0,
    labels: [],
    version: "",
    peerAddress: "",
    statusAddress: "",
    gitHash: "",
    startTimestamp: 0,
    deployPath: "",
    lastHeartbeat: 0n,
    physicallyDestroyed: false,
    nodeState: 0,
    run: undefined,
    nodeAddress: "",
    tenure: 0,
    canHandOver: false,
    apiVersion: "",
    engine: "",
    isVolatile: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint53()
        break
      case 18:
        m.address = r.string()
        break
      case 24:
        m.state = r.int32()
        break
      case 34: {
        const to = r.enter()
        m.labels.push(readStoreLabel(r, to))
        r.leave(to)
        break
      }
      case 42:
        m.version = r.string()
        break
      case 50:
        m.peerAddress = r.string()
        break
      case 58:
        m.statusAddress = r.string()
        break
      case 66:
        m.gitHash = r.string()
        break
      case 72:
        m.startTimestamp = r.int53()
        break
      case 82:
        m.deployPath = r.string()
        break
      case 88:
        m.lastHeartbeat = r.int64()
        break
      case 96:
        m.physicallyDestroyed = r.bool()
        break
      case 104:
        m.nodeState = r.int32()
        break
      case 16002: {
        const to = r.enter()
        m.run = readStoreRun(r, to)
        r.leave(to)
        break
      }
      case 16010:
        m.nodeAddress = r.string()
        break
      case 16016:
        m.tenure = r.int32()
        break
      case 16024:
        m.canHandOver = r.bool()
        break
      case 16082:
        m.apiVersion = r.string()
        break
      case 16090:
        m.engine = r.string()
        break
      case 16096:
        m.isVolatile = r.bool()
        break
      default:
        r.unknown(tag, "metapb.Store", [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 2000, 2001, 2002, 2003, 2010, 2011, 2012])
    }
  }
  return m
}

export const Store: Codec<Store> = {
  name: "metapb.Store",
  create: makeStore,
  encode: writeStore,
  decode: readStore
}

/** ReefKV's own: which process runs a store, and how far its data directory has come. docs/internals/decisions/0027-older-copies.md */
export interface StoreRun {
  /** Random, drawn at each start of the process. */
  id: number
  /** The mark of the directory: its starts, and the heartbeats since the last one before which the log was written. */
  starts: number
  steps: number
  /** The directory's own mark was lower than the scheduler's: it is an older copy. */
  isOlderCopy: boolean
  /** Peers of this store with a lower id may have lost votes and entries, and must not run. */
  forgottenBelow: number
  /** The highest id of a store, region or peer that the store knows. */
  highestId: number
  heartbeatIntervalMs: number
  /** PutStore only checks id and address, for a store that has not opened its files yet. */
  isProbe: boolean
  /** The store's last address, if that refuses connections: its last process has ended. */
  endedAt: string
  abilities: StoreAbilities | undefined
  /** Absent for a store of 0.14, and for a store that cannot read its data. */
  usage: StoreUsage | undefined
  /** The cluster's only store is an older copy, and keeps its peers, because the operator has accepted the loss. */
  acceptsLoss: boolean
  /** From a store: it has saved the switch for wide values. In the response to GetStore: the cluster has that switch. */
  hasWideValues: boolean
}

function makeStoreRun(partial: Partial<StoreRun> = {}): StoreRun {
  return {
    id: partial.id ?? 0,
    starts: partial.starts ?? 0,
    steps: partial.steps ?? 0,
    isOlderCopy: partial.isOlderCopy ?? false,
    forgottenBelow: partial.forgottenBelow ?? 0,
    highestId: partial.highestId ?? 0,
    heartbeatIntervalMs: partial.heartbeatIntervalMs ?? 0,
    isProbe: partial.isProbe ?? false,
    endedAt: partial.endedAt ?? "",
    abilities: partial.abilities,
    usage: partial.usage,
    acceptsLoss: partial.acceptsLoss ?? false,
    hasWideValues: partial.hasWideValues ?? false
  }
}

export function writeStoreRun(m: StoreRun, w: Writer): void {
  if (m.endedAt !== "") {
    w.string(m.endedAt)
    w.tag(162)
  }
  if (m.hasWideValues) {
    w.bool(m.hasWideValues)
    w.tag(96)
  }
  if (m.acceptsLoss) {
    w.bool(m.acceptsLoss)
    w.tag(88)
  }
  if (m.usage !== undefined) {
    const start = w.mark()
    writeStoreUsage(m.usage, w)
    w.lengthSince(start)
    w.tag(82)
  }
  if (m.abilities !== undefined) {
    const start = w.mark()
    writeStoreAbilities(m.abilities, w)
    w.lengthSince(start)
    w.tag(74)
  }
  if (m.isProbe) {
    w.bool(m.isProbe)
    w.tag(64)
  }
  if (m.heartbeatIntervalMs !== 0) {
    w.uint53(m.heartbeatIntervalMs)
    w.tag(56)
  }
  if (m.highestId !== 0) {
    w.uint53(m.highestId)
    w.tag(48)
  }
  if (m.forgottenBelow !== 0) {
    w.uint53(m.forgottenBelow)
    w.tag(40)
  }
  if (m.isOlderCopy) {
    w.bool(m.isOlderCopy)
    w.tag(32)
  }
  if (m.steps !== 0) {
    w.uint53(m.steps)
    w.tag(24)
  }
  if (m.starts !== 0) {
    w.uint53(m.starts)
    w.tag(16)
  }
  if (m.id !== 0) {
    w.uint53(m.id)
    w.tag(8)
  }
}

export function readStoreRun(r: Reader, end: number): StoreRun {
  const m: StoreRun = {
    id: 0,
    starts: 0,
    steps: 0,
    isOlderCopy: false,
    forgottenBelow: 0,
    highestId: 0,
    heartbeatIntervalMs: 0,
    isProbe: false,
    endedAt: "",
    abilities: undefined,
    usage: undefined,
    acceptsLoss: false,
    hasWideValues: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint53()
        break
      case 16:
        m.starts = r.uint53()
        break
      case 24:
        m.steps = r.uint53()
        break
      case 32:
        m.isOlderCopy = r.bool()
        break
      case 40:
        m.forgottenBelow = r.uint53()
        break
      case 48:
        m.highestId = r.uint53()
        break
      case 56:
        m.heartbeatIntervalMs = r.uint53()
        break
      case 64:
        m.isProbe = r.bool()
        break
      case 162:
        m.endedAt = r.string()
        break
      case 74: {
        const to = r.enter()
        m.abilities = readStoreAbilities(r, to)
        r.leave(to)
        break
      }
      case 82: {
        const to = r.enter()
        m.usage = readStoreUsage(r, to)
        r.leave(to)
        break
      }
      case 88:
        m.acceptsLoss = r.bool()
        break
      case 96:
        m.hasWideValues = r.bool()
        break
      default:
        r.unknown(tag, "metapb.StoreRun", [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 20])
    }
  }
  return m
}

export const StoreRun: Codec<StoreRun> = {
  name: "metapb.StoreRun",
  create: makeStoreRun,
  encode: writeStoreRun,
  decode: readStoreRun
}

/** ReefKV's own: what a store's data uses, so that a scheduler which has lost records does not issue it again. */
export interface StoreUsage {
  highestKeyspaceId: number
  /** The physical part of the highest commit timestamp. */
  newestCommitMs: number
  /** The scheduler's time when the store last saved its own, in Unix milliseconds. */
  savedTimeMs: number
}

function makeStoreUsage(partial: Partial<StoreUsage> = {}): StoreUsage {
  return {
    highestKeyspaceId: partial.highestKeyspaceId ?? 0,
    newestCommitMs: partial.newestCommitMs ?? 0,
    savedTimeMs: partial.savedTimeMs ?? 0
  }
}

export function writeStoreUsage(m: StoreUsage, w: Writer): void {
  if (m.savedTimeMs !== 0) {
    w.uint53(m.savedTimeMs)
    w.tag(24)
  }
  if (m.newestCommitMs !== 0) {
    w.uint53(m.newestCommitMs)
    w.tag(16)
  }
  if (m.highestKeyspaceId !== 0) {
    w.uint32(m.highestKeyspaceId)
    w.tag(8)
  }
}

export function readStoreUsage(r: Reader, end: number): StoreUsage {
  const m: StoreUsage = {
    highestKeyspaceId: 0,
    newestCommitMs: 0,
    savedTimeMs: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.highestKeyspaceId = r.uint32()
        break
      case 16:
        m.newestCommitMs = r.uint53()
        break
      case 24:
        m.savedTimeMs = r.uint53()
        break
      default:
        r.unknown(tag, "metapb.StoreUsage", [1, 2, 3])
    }
  }
  return m
}

export const StoreUsage: Codec<StoreUsage> = {
  name: "metapb.StoreUsage",
  create: makeStoreUsage,
  encode: writeStoreUsage,
  decode: readStoreUsage
}

/** ReefKV's own: what a store can do, and what the scheduler must know to merge its regions. */
export interface StoreAbilities {
  canMerge: boolean
  /** Its API version is V2. */
  hasKeyspaces: boolean
  /** The size of the regions that a split by size makes. */
  regionSplitBytes: number
  regionSplitKeys: number
}

function makeStoreAbilities(partial: Partial<StoreAbilities> = {}): StoreAbilities {
  return {
    canMerge: partial.canMerge ?? false,
    hasKeyspaces: partial.hasKeyspaces ?? false,
    regionSplitBytes: partial.regionSplitBytes ?? 0,
    regionSplitKeys: partial.regionSplitKeys ?? 0
  }
}

export function writeStoreAbilities(m: StoreAbilities, w: Writer): void {
  if (m.regionSplitKeys !== 0) {
    w.uint53(m.regionSplitKeys)
    w.tag(32)
  }
  if (m.regionSplitBytes !== 0) {
    w.uint53(m.regionSplitBytes)
    w.tag(24)
  }
  if (m.hasKeyspaces) {
    w.bool(m.hasKeyspaces)
    w.tag(16)
  }
  if (m.canMerge) {
    w.bool(m.canMerge)
    w.tag(8)
  }
}

export function readStoreAbilities(r: Reader, end: number): StoreAbilities {
  const m: StoreAbilities = {
    canMerge: false,
    hasKeyspaces: false,
    regionSplitBytes: 0,
    regionSplitKeys: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.canMerge = r.bool()
        break
      case 16:
        m.hasKeyspaces = r.bool()
        break
      case 24:
        m.regionSplitBytes = r.uint53()
        break
      case 32:
        m.regionSplitKeys = r.uint53()
        break
      default:
        r.unknown(tag, "metapb.StoreAbilities", [1, 2, 3, 4])
    }
  }
  return m
}

export const StoreAbilities: Codec<StoreAbilities> = {
  name: "metapb.StoreAbilities",
  create: makeStoreAbilities,
  encode: writeStoreAbilities,
  decode: readStoreAbilities
}

/** ReefKV's own: what a store, or a member of a group of schedulers, has measured. docs/internals/decisions/0037-measured-health.md */
export interface HealthReport {
  /** The time between two probes to another store. */
  probeIntervalMs: number
  /** How long a write to the disk typically takes, with its sync. */
  syncMs: number
  /** How long the write that has not returned yet has taken so far. */
  diskWaitMs: number
  /** How late the timers of its thread typically are. */
  pauseMs: number
  /** The wall clock of its machine, in Unix milliseconds. */
  clockMs: number
  links: LinkReport[]
  notices: Notice[]
}

function makeHealthReport(partial: Partial<HealthReport> = {}): HealthReport {
  return {
    probeIntervalMs: partial.probeIntervalMs ?? 0,
    syncMs: partial.syncMs ?? 0,
    diskWaitMs: partial.diskWaitMs ?? 0,
    pauseMs: partial.pauseMs ?? 0,
    clockMs: partial.clockMs ?? 0,
    links: partial.links ?? [],
    notices: partial.notices ?? []
  }
}

export function writeHealthReport(m: HealthReport, w: Writer): void {
  for (let i = m.notices.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeNotice(m.notices[i]!, w)
    w.lengthSince(start)
    w.tag(58)
  }
  for (let i = m.links.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeLinkReport(m.links[i]!, w)
    w.lengthSince(start)
    w.tag(50)
  }
  if (m.clockMs !== 0) {
    w.uint53(m.clockMs)
    w.tag(40)
  }
  if (m.pauseMs !== 0) {
    w.uint53(m.pauseMs)
    w.tag(32)
  }
  if (m.diskWaitMs !== 0) {
    w.uint53(m.diskWaitMs)
    w.tag(24)
  }
  if (m.syncMs !== 0) {
    w.uint53(m.syncMs)
    w.tag(16)
  }
  if (m.probeIntervalMs !== 0) {
    w.uint53(m.probeIntervalMs)
    w.tag(8)
  }
}

export function readHealthReport(r: Reader, end: number): HealthReport {
  const m: HealthReport = {
    probeIntervalMs: 0,
    syncMs: 0,
    diskWaitMs: 0,
    pauseMs: 0,
    clockMs: 0,
    links: [],
    notices: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.probeIntervalMs = r.uint53()
        break
      case 16:
        m.syncMs = r.uint53()
        break
      case 24:
        m.diskWaitMs = r.uint53()
        break
      case 32:
        m.pauseMs = r.uint53()
        break
      case 40:
        m.clockMs = r.uint53()
        break
      case 50: {
        const to = r.enter()
        m.links.push(readLinkReport(r, to))
        r.leave(to)
        break
      }
      case 58: {
        const to = r.enter()
        m.notices.push(readNotice(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "metapb.HealthReport", [1, 2, 3, 4, 5, 6, 7])
    }
  }
  return m
}

export const HealthReport: Codec<HealthReport> = {
  name: "metapb.HealthReport",
  create: makeHealthReport,
  encode: writeHealthReport,
  decode: readHealthReport
}

/** ReefKV's own: the CPU time of a store since its last heartbeat. 100 is one core. */
export interface CpuReport {
  /** What the store's thread has used. */
  threadPercent: number
  /** What the store could have used in addition: the idle time of its machine, within the quota of its container. */
  sparePercent: number
}

function makeCpuReport(partial: Partial<CpuReport> = {}): CpuReport {
  return {
    threadPercent: partial.threadPercent ?? 0,
    sparePercent: partial.sparePercent ?? 0
  }
}

export function writeCpuReport(m: CpuReport, w: Writer): void {
  if (m.sparePercent !== 0) {
    w.uint32(m.sparePercent)
    w.tag(16)
  }
  if (m.threadPercent !== 0) {
    w.uint32(m.threadPercent)
    w.tag(8)
  }
}

export function readCpuReport(r: Reader, end: number): CpuReport {
  const m: CpuReport = {
    threadPercent: 0,
    sparePercent: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.threadPercent = r.uint32()
        break
      case 16:
        m.sparePercent = r.uint32()
        break
      default:
        r.unknown(tag, "metapb.CpuReport", [1, 2])
    }
  }
  return m
}

export const CpuReport: Codec<CpuReport> = {
  name: "metapb.CpuReport",
  create: makeCpuReport,
  encode: writeCpuReport,
  decode: readCpuReport
}

/** ReefKV's own: what a store sees of another store. */
export interface LinkReport {
  storeId: number
  /** For how long no probe has arrived from it. */
  unheardMs: number
  /** For how long its probes have confirmed no new probe of this store. */
  unconfirmedMs: number
  roundTripMs: number
  /** The share of its recent probes that were lost. */
  lostPercent: number
  /** Regions that this store leads, and whose voter on that store is far behind. */
  laggingRegions: number
}

function makeLinkReport(partial: Partial<LinkReport> = {}): LinkReport {
  return {
    storeId: partial.storeId ?? 0,
    unheardMs: partial.unheardMs ?? 0,
    unconfirmedMs: partial.unconfirmedMs ?? 0,
    roundTripMs: partial.roundTripMs ?? 0,
    lostPercent: partial.lostPercent ?? 0,
    laggingRegions: partial.laggingRegions ?? 0
  }
}

export function writeLinkReport(m: LinkReport, w: Writer): void {
  if (m.laggingRegions !== 0) {
    w.uint53(m.laggingRegions)
    w.tag(48)
  }
  if (m.lostPercent !== 0) {
    w.uint32(m.lostPercent)
    w.tag(40)
  }
  if (m.roundTripMs !== 0) {
    w.uint53(m.roundTripMs)
    w.tag(32)
  }
  if (m.unconfirmedMs !== 0) {
    w.uint53(m.unconfirmedMs)
    w.tag(24)
  }
  if (m.unheardMs !== 0) {
    w.uint53(m.unheardMs)
    w.tag(16)
  }
  if (m.storeId !== 0) {
    w.uint53(m.storeId)
    w.tag(8)
  }
}

export function readLinkReport(r: Reader, end: number): LinkReport {
  const m: LinkReport = {
    storeId: 0,
    unheardMs: 0,
    unconfirmedMs: 0,
    roundTripMs: 0,
    lostPercent: 0,
    laggingRegions: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.storeId = r.uint53()
        break
      case 16:
        m.unheardMs = r.uint53()
        break
      case 24:
        m.unconfirmedMs = r.uint53()
        break
      case 32:
        m.roundTripMs = r.uint53()
        break
      case 40:
        m.lostPercent = r.uint32()
        break
      case 48:
        m.laggingRegions = r.uint53()
        break
      default:
        r.unknown(tag, "metapb.LinkReport", [1, 2, 3, 4, 5, 6])
    }
  }
  return m
}

export const LinkReport: Codec<LinkReport> = {
  name: "metapb.LinkReport",
  create: makeLinkReport,
  encode: writeLinkReport,
  decode: readLinkReport
}

/** ReefKV's own: a problem that only the process itself can see. */
export interface Notice {
  kind: string
  text: string
  advice: string
}

function makeNotice(partial: Partial<Notice> = {}): Notice {
  return {
    kind: partial.kind ?? "",
    text: partial.text ?? "",
    advice: partial.advice ?? ""
  }
}

export function writeNotice(m: Notice, w: Writer): void {
  if (m.advice !== "") {
    w.string(m.advice)
    w.tag(26)
  }
  if (m.text !== "") {
    w.string(m.text)
    w.tag(18)
  }
  if (m.kind !== "") {
    w.string(m.kind)
    w.tag(10)
  }
}

export function readNotice(r: Reader, end: number): Notice {
  const m: Notice = {
    kind: "",
    text: "",
    advice: ""
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.kind = r.string()
        break
      case 18:
        m.text = r.string()
        break
      case 26:
        m.advice = r.string()
        break
      default:
        r.unknown(tag, "metapb.Notice", [1, 2, 3])
    }
  }
  return m
}

export const Notice: Codec<Notice> = {
  name: "metapb.Notice",
  create: makeNotice,
  encode: writeNotice,
  decode: readNotice
}

export interface RegionEpoch {
  confVer: number
  version: number
}

function makeRegionEpoch(partial: Partial<RegionEpoch> = {}): RegionEpoch {
  return {
    confVer: partial.confVer ?? 0,
    version: partial.version ?? 0
  }
}

export function writeRegionEpoch(m: RegionEpoch, w: Writer): void {
  if (m.version !== 0) {
    w.uint53(m.version)
    w.tag(16)
  }
  if (m.confVer !== 0) {
    w.uint53(m.confVer)
    w.tag(8)
  }
}

export function readRegionEpoch(r: Reader, end: number): RegionEpoch {
  const m: RegionEpoch = {
    confVer: 0,
    version: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.confVer = r.uint53()
        break
      case 16:
        m.version = r.uint53()
        break
      default:
        r.unknown(tag, "metapb.RegionEpoch", [1, 2])
    }
  }
  return m
}

export const RegionEpoch: Codec<RegionEpoch> = {
  name: "metapb.RegionEpoch",
  create: makeRegionEpoch,
  encode: writeRegionEpoch,
  decode: readRegionEpoch
}

export interface BucketStats {
  readBytes: number[]
  writeBytes: number[]
  readQps: number[]
  writeQps: number[]
  readKeys: number[]
  writeKeys: number[]
}

function makeBucketStats(partial: Partial<BucketStats> = {}): BucketStats {
  return {
    readBytes: partial.readBytes ?? [],
    writeBytes: partial.writeBytes ?? [],
    readQps: partial.readQps ?? [],
    writeQps: partial.writeQps ?? [],
    readKeys: partial.readKeys ?? [],
    writeKeys: partial.writeKeys ?? []
  }
}

export function writeBucketStats(m: BucketStats, w: Writer): void {
  if (m.writeKeys.length > 0) {
    const list = w.mark()
    for (let i = m.writeKeys.length - 1; i >= 0; i--) w.uint53(m.writeKeys[i]!)
    w.lengthSince(list)
    w.tag(50)
  }
  if (m.readKeys.length > 0) {
    const list = w.mark()
    for (let i = m.readKeys.length - 1; i >= 0; i--) w.uint53(m.readKeys[i]!)
    w.lengthSince(list)
    w.tag(42)
  }
  if (m.writeQps.length > 0) {
    const list = w.mark()
    for (let i = m.writeQps.length - 1; i >= 0; i--) w.uint53(m.writeQps[i]!)
    w.lengthSince(list)
    w.tag(34)
  }
  if (m.readQps.length > 0) {
    const list = w.mark()
    for (let i = m.readQps.length - 1; i >= 0; i--) w.uint53(m.readQps[i]!)
    w.lengthSince(list)
    w.tag(26)
  }
  if (m.writeBytes.length > 0) {
    const list = w.mark()
    for (let i = m.writeBytes.length - 1; i >= 0; i--) w.uint53(m.writeBytes[i]!)
    w.lengthSince(list)
    w.tag(18)
  }
  if (m.readBytes.length > 0) {
    const list = w.mark()
    for (let i = m.readBytes.length - 1; i >= 0; i--) w.uint53(m.readBytes[i]!)
    w.lengthSince(list)
    w.tag(10)
  }
}

export function readBucketStats(r: Reader, end: number): BucketStats {
  const m: BucketStats = {
    readBytes: [],
    writeBytes: [],
    readQps: [],
    writeQps: [],
    readKeys: [],
    writeKeys: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.readBytes.push(r.uint53())
        break
      case 10: {
        const to = r.enterPacked()
        while (r.pos < to) m.readBytes.push(r.uint53())
        r.leavePacked(to)
        break
      }
      case 16:
        m.writeBytes.push(r.uint53())
        break
      case 18: {
        const to = r.enterPacked()
        while (r.pos < to) m.writeBytes.push(r.uint53())
        r.leavePacked(to)
        break
      }
      case 24:
        m.readQps.push(r.uint53())
        break
      case 26: {
        const to = r.enterPacked()
        while (r.pos < to) m.readQps.push(r.uint53())
        r.leavePacked(to)
        break
      }
      case 32:
        m.writeQps.push(r.uint53())
        break
      case 34: {
        const to = r.enterPacked()
        while (r.pos < to) m.writeQps.push(r.uint53())
        r.leavePacked(to)
        break
      }
      case 40:
        m.readKeys.push(r.uint53())
        break
      case 42: {
        const to = r.enterPacked()
        while (r.pos < to) m.readKeys.push(r.uint53())
        r.leavePacked(to)
        break
      }
      case 48:
        m.writeKeys.push(r.uint53())
        break
      case 50: {
        const to = r.enterPacked()
        while (r.pos < to) m.writeKeys.push(r.uint53())
        r.leavePacked(to)
        break
      }
      default:
        r.unknown(tag, "metapb.BucketStats", [1, 2, 3, 4, 5, 6])
    }
  }
  return m
}

export const BucketStats: Codec<BucketStats> = {
  name: "metapb.BucketStats",
  create: makeBucketStats,
  encode: writeBucketStats,
  decode: readBucketStats
}

export interface Buckets {
  regionId: number
  version: number
  keys: Uint8Array[]
  stats: BucketStats | undefined
  periodInMs: number
}

function makeBuckets(partial: Partial<Buckets> = {}): Buckets {
  return {
    regionId: partial.regionId ?? 0,
    version: partial.version ?? 0,
    keys: partial.keys ?? [],
    stats: partial.stats,
    periodInMs: partial.periodInMs ?? 0
  }
}

export function writeBuckets(m: Buckets, w: Writer): void {
  if (m.periodInMs !== 0) {
    w.uint53(m.periodInMs)
    w.tag(40)
  }
  if (m.stats !== undefined) {
    const start = w.mark()
    writeBucketStats(m.stats, w)
    w.lengthSince(start)
    w.tag(34)
  }
  for (let i = m.keys.length - 1; i >= 0; i--) {
    w.bytes(m.keys[i]!)
    w.tag(26)
  }
  if (m.version !== 0) {
    w.uint53(m.version)
    w.tag(16)
  }
  if (m.regionId !== 0) {
    w.uint53(m.regionId)
    w.tag(8)
  }
}

export function readBuckets(r: Reader, end: number): Buckets {
  const m: Buckets = {
    regionId: 0,
    version: 0,
    keys: [],
    stats: undefined,
    periodInMs: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.regionId = r.uint53()
        break
      case 16:
        m.version = r.uint53()
        break
      case 26:
        m.keys.push(r.bytes())
        break
      case 34: {
        const to = r.enter()
        m.stats = readBucketStats(r, to)
        r.leave(to)
        break
      }
      case 40:
        m.periodInMs = r.uint53()
        break
      default:
        r.unknown(tag, "metapb.Buckets", [1, 2, 3, 4, 5])
    }
  }
  return m
}

export const Buckets: Codec<Buckets> = {
  name: "metapb.Buckets",
  create: makeBuckets,
  encode: writeBuckets,
  decode: readBuckets
}

export interface BucketMeta {
  version: number
  keys: Uint8Array[]
}

function makeBucketMeta(partial: Partial<BucketMeta> = {}): BucketMeta {
  return {
    version: partial.version ?? 0,
    keys: partial.keys ?? []
  }
}

export function writeBucketMeta(m: BucketMeta, w: Writer): void {
  for (let i = m.keys.length - 1; i >= 0; i--) {
    w.bytes(m.keys[i]!)
    w.tag(18)
  }
  if (m.version !== 0) {
    w.uint53(m.version)
    w.tag(8)
  }
}

export function readBucketMeta(r: Reader, end: number): BucketMeta {
  const m: BucketMeta = {
    version: 0,
    keys: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.version = r.uint53()
        break
      case 18:
        m.keys.push(r.bytes())
        break
      default:
        r.unknown(tag, "metapb.BucketMeta", [1, 2])
    }
  }
  return m
}

export const BucketMeta: Codec<BucketMeta> = {
  name: "metapb.BucketMeta",
  create: makeBucketMeta,
  encode: writeBucketMeta,
  decode: readBucketMeta
}

export interface Region {
  id: number
  startKey: Uint8Array
  endKey: Uint8Array
  regionEpoch: RegionEpoch | undefined
  peers: Peer[]
  isInFlashback: boolean
  flashbackStartTs: bigint
}

function makeRegion(partial: Partial<Region> = {}): Region {
  return {
    id: partial.id ?? 0,
    startKey: partial.startKey ?? EMPTY,
    endKey: partial.endKey ?? EMPTY,
    regionEpoch: partial.regionEpoch,
    peers: partial.peers ?? [],
    isInFlashback: partial.isInFlashback ?? false,
    flashbackStartTs: partial.flashbackStartTs ?? 0n
  }
}

export function writeRegion(m: Region, w: Writer): void {
  if (m.flashbackStartTs !== 0n) {
    w.uint64(m.flashbackStartTs)
    w.tag(64)
  }
  if (m.isInFlashback) {
    w.bool(m.isInFlashback)
    w.tag(56)
  }
  for (let i = m.peers.length - 1; i >= 0; i--) {
    const start = w.mark()
    writePeer(m.peers[i]!, w)
    w.lengthSince(start)
    w.tag(42)
  }
  if (m.regionEpoch !== undefined) {
    const start = w.mark()
    writeRegionEpoch(m.regionEpoch, w)
    w.lengthSince(start)
    w.tag(34)
  }
  if (m.endKey.length > 0) {
    w.bytes(m.endKey)
    w.tag(26)
  }
  if (m.startKey.length > 0) {
    w.bytes(m.startKey)
    w.tag(18)
  }
  if (m.id !== 0) {
    w.uint53(m.id)
    w.tag(8)
  }
}

export function readRegion(r: Reader, end: number): Region {
  const m: Region = {
    id: 0,
    startKey: EMPTY,
    endKey: EMPTY,
    regionEpoch: undefined,
    peers: [],
    isInFlashback: false,
    flashbackStartTs: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint53()
        break
      case 18:
        m.startKey = r.bytes()
        break
      case 26:
        m.endKey = r.bytes()
        break
      case 34: {
        const to = r.enter()
        m.regionEpoch = readRegionEpoch(r, to)
        r.leave(to)
        break
      }
      case 42: {
        const to = r.enter()
        m.peers.push(readPeer(r, to))
        r.leave(to)
        break
      }
      case 56:
        m.isInFlashback = r.bool()
        break
      case 64:
        m.flashbackStartTs = r.uint64()
        break
      default:
        r.unknown(tag, "metapb.Region", [1, 2, 3, 4, 5, 7, 8])
    }
  }
  return m
}

export const Region: Codec<Region> = {
  name: "metapb.Region",
  create: makeRegion,
  encode: writeRegion,
  decode: readRegion
}

export interface Peer {
  id: number
  storeId: number
  role: PeerRole
  isWitness: boolean
}

function makePeer(partial: Partial<Peer> = {}): Peer {
  return {
    id: partial.id ?? 0,
    storeId: partial.storeId ?? 0,
    role: partial.role ?? 0,
    isWitness: partial.isWitness ?? false
  }
}

export function writePeer(m: Peer, w: Writer): void {
  if (m.isWitness) {
    w.bool(m.isWitness)
    w.tag(32)
  }
  if (m.role !== 0) {
    w.int32(m.role)
    w.tag(24)
  }
  if (m.storeId !== 0) {
    w.uint53(m.storeId)
    w.tag(16)
  }
  if (m.id !== 0) {
    w.uint53(m.id)
    w.tag(8)
  }
}

export function readPeer(r: Reader, end: number): Peer {
  const m: Peer = {
    id: 0,
    storeId: 0,
    role: 0,
    isWitness: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint53()
        break
      case 16:
        m.storeId = r.uint53()
        break
      case 24:
        m.role = r.int32()
        break
      case 32:
        m.isWitness = r.bool()
        break
      default:
        r.unknown(tag, "metapb.Peer", [1, 2, 3, 4])
    }
  }
  return m
}

export const Peer: Codec<Peer> = {
  name: "metapb.Peer",
  create: makePeer,
  encode: writePeer,
  decode: readPeer
}

/** ReefKV's own: a committed entry of a region's Raft log. See docs/internals/feed-history.md. */
export interface LogPosition {
  regionId: number
  version: number
  term: number
  /** The random id of the process that led the term, or 0 if it is not known. */
  runId: number
  index: number
}

function makeLogPosition(partial: Partial<LogPosition> = {}): LogPosition {
  return {
    regionId: partial.regionId ?? 0,
    version: partial.version ?? 0,
    term: partial.term ?? 0,
    runId: partial.runId ?? 0,
    index: partial.index ?? 0
  }
}

export function writeLogPosition(m: LogPosition, w: Writer): void {
  if (m.index !== 0) {
    w.uint53(m.index)
    w.tag(40)
  }
  if (m.runId !== 0) {
    w.uint53(m.runId)
    w.tag(32)
  }
  if (m.term !== 0) {
    w.uint53(m.term)
    w.tag(24)
  }
  if (m.version !== 0) {
    w.uint53(m.version)
    w.tag(16)
  }
  if (m.regionId !== 0) {
    w.uint53(m.regionId)
    w.tag(8)
  }
}

export function readLogPosition(r: Reader, end: number): LogPosition {
  const m: LogPosition = {
    regionId: 0,
    version: 0,
    term: 0,
    runId: 0,
    index: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.regionId = r.uint53()
        break
      case 16:
        m.version = r.uint53()
        break
      case 24:
        m.term = r.uint53()
        break
      case 32:
        m.runId = r.uint53()
        break
      case 40:
        m.index = r.uint53()
        break
      default:
        r.unknown(tag, "metapb.LogPosition", [1, 2, 3, 4, 5])
    }
  }
  return m
}

export const LogPosition: Codec<LogPosition> = {
  name: "metapb.LogPosition",
  create: makeLogPosition,
  encode: writeLogPosition,
  decode: readLogPosition
}
