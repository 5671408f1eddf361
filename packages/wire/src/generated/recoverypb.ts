/**
 * Generated from proto/recoverypb.proto by `bun run generate`; do not edit.
 *
 * ReefKV's own: brings back regions that have lost most of their replicas for good. docs/internals/decisions/0021-lost-quorum.md
 */

import type { Codec } from "../codec/Codec.ts"
import { EMPTY, type Reader } from "../codec/Reader.ts"
import type { Writer } from "../codec/Writer.ts"
import * as metapb from "./metapb.ts"

/** The replica on this store becomes the only member of its region. */
export interface KeepReplicaRequest {
  clusterId: bigint
  regionId: number
  /** As the caller knows it. */
  epoch: metapb.RegionEpoch | undefined
  /** The lowest epoch and term afterwards. */
  nextEpoch: metapb.RegionEpoch | undefined
  term: number
  /** Members on running stores that cannot vote for this replica, for example because they are halted. */
  unusablePeerIds: number[]
  /** The replica gives up its keys outside this range. */
  startKey: Uint8Array
  endKey: Uint8Array
  /** The region continues under a new id, because it may have merged into another region. */
  needsNewId: boolean
}

function makeKeepReplicaRequest(partial: Partial<KeepReplicaRequest> = {}): KeepReplicaRequest {
  return {
    clusterId: partial.clusterId ?? 0n,
    regionId: partial.regionId ?? 0,
    epoch: partial.epoch,
    nextEpoch: partial.nextEpoch,
    term: partial.term ?? 0,
    unusablePeerIds: partial.unusablePeerIds ?? [],
    startKey: partial.startKey ?? EMPTY,
    endKey: partial.endKey ?? EMPTY,
    needsNewId: partial.needsNewId ?? false
  }
}

export function writeKeepReplicaRequest(m: KeepReplicaRequest, w: Writer): void {
  if (m.needsNewId) {
    w.bool(m.needsNewId)
    w.tag(72)
  }
  if (m.endKey.length > 0) {
    w.bytes(m.endKey)
    w.tag(66)
  }
  if (m.startKey.length > 0) {
    w.bytes(m.startKey)
    w.tag(58)
  }
  if (m.unusablePeerIds.length > 0) {
    const list = w.mark()
    for (let i = m.unusablePeerIds.length - 1; i >= 0; i--) w.uint53(m.unusablePeerIds[i]!)
    w.lengthSince(list)
    w.tag(50)
  }
  if (m.term !== 0) {
    w.uint53(m.term)
    w.tag(40)
  }
  if (m.nextEpoch !== undefined) {
    const start = w.mark()
    metapb.writeRegionEpoch(m.nextEpoch, w)
    w.lengthSince(start)
    w.tag(34)
  }
  if (m.epoch !== undefined) {
    const start = w.mark()
    metapb.writeRegionEpoch(m.epoch, w)
    w.lengthSince(start)
    w.tag(26)
  }
  if (m.regionId !== 0) {
    w.uint53(m.regionId)
    w.tag(16)
  }
  if (m.clusterId !== 0n) {
    w.uint64(m.clusterId)
    w.tag(8)
  }
}

export function readKeepReplicaRequest(r: Reader, end: number): KeepReplicaRequest {
  const m: KeepReplicaRequest = {
    clusterId: 0n,
    regionId: 0,
    epoch: undefined,
    nextEpoch: undefined,
    term: 0,
    unusablePeerIds: [],
    startKey: EMPTY,
    endKey: EMPTY,
    needsNewId: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.clusterId = r.uint64()
        break
      case 16:
        m.regionId = r.uint53()
        break
      case 26: {
        const to = r.enter()
        m.epoch = metapb.readRegionEpoch(r, to)
        r.leave(to)
        break
      }
      case 34: {
        const to = r.enter()
        m.nextEpoch = metapb.readRegionEpoch(r, to)
        r.leave(to)
        break
      }
      case 40:
        m.term = r.uint53()
        break
      case 48:
        m.unusablePeerIds.push(r.uint53())
        break
      case 50: {
        const to = r.enterPacked()
        while (r.pos < to) m.unusablePeerIds.push(r.uint53())
        r.leavePacked(to)
        break
      }
      case 58:
        m.startKey = r.bytes()
        break
      case 66:
        m.endKey = r.bytes()
        break
      case 72:
        m.needsNewId = r.bool()
        break
      default:
        r.unknown(tag, "recoverypb.KeepReplicaRequest", [1, 2, 3, 4, 5, 6, 7, 8, 9])
    }
  }
  return m
}

export const KeepReplicaRequest: Codec<KeepReplicaRequest> = {
  name: "recoverypb.KeepReplicaRequest",
  create: makeKeepReplicaRequest,
  encode: writeKeepReplicaRequest,
  decode: readKeepReplicaRequest
}

/** The store destroys a replica from which no region continues. */
export interface DiscardReplicaRequest {
  clusterId: bigint
  regionId: number
  peerId: number
  /** As the caller knows it. */
  epoch: metapb.RegionEpoch | undefined
}

function makeDiscardReplicaRequest(partial: Partial<DiscardReplicaRequest> = {}): DiscardReplicaRequest {
  return {
    clusterId: partial.clusterId ?? 0n,
    regionId: partial.regionId ?? 0,
    peerId: partial.peerId ?? 0,
    epoch: partial.epoch
  }
}

export function writeDiscardReplicaRequest(m: DiscardReplicaRequest, w: Writer): void {
  if (m.epoch !== undefined) {
    const start = w.mark()
    metapb.writeRegionEpoch(m.epoch, w)
    w.lengthSince(start)
    w.tag(34)
  }
  if (m.peerId !== 0) {
    w.uint53(m.peerId)
    w.tag(24)
  }
  if (m.regionId !== 0) {
    w.uint53(m.regionId)
    w.tag(16)
  }
  if (m.clusterId !== 0n) {
    w.uint64(m.clusterId)
    w.tag(8)
  }
}

export function readDiscardReplicaRequest(r: Reader, end: number): DiscardReplicaRequest {
  const m: DiscardReplicaRequest = {
    clusterId: 0n,
    regionId: 0,
    peerId: 0,
    epoch: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.clusterId = r.uint64()
        break
      case 16:
        m.regionId = r.uint53()
        break
      case 24:
        m.peerId = r.uint53()
        break
      case 34: {
        const to = r.enter()
        m.epoch = metapb.readRegionEpoch(r, to)
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "recoverypb.DiscardReplicaRequest", [1, 2, 3, 4])
    }
  }
  return m
}

export const DiscardReplicaRequest: Codec<DiscardReplicaRequest> = {
  name: "recoverypb.DiscardReplicaRequest",
  create: makeDiscardReplicaRequest,
  encode: writeDiscardReplicaRequest,
  decode: readDiscardReplicaRequest
}

/** A new region without data, with one replica on this store. */
export interface CreateRegionRequest {
  clusterId: bigint
  startKey: Uint8Array
  endKey: Uint8Array
  version: number
}

function makeCreateRegionRequest(partial: Partial<CreateRegionRequest> = {}): CreateRegionRequest {
  return {
    clusterId: partial.clusterId ?? 0n,
    startKey: partial.startKey ?? EMPTY,
    endKey: partial.endKey ?? EMPTY,
    version: partial.version ?? 0
  }
}

export function writeCreateRegionRequest(m: CreateRegionRequest, w: Writer): void {
  if (m.version !== 0) {
    w.uint53(m.version)
    w.tag(32)
  }
  if (m.endKey.length > 0) {
    w.bytes(m.endKey)
    w.tag(26)
  }
  if (m.startKey.length > 0) {
    w.bytes(m.startKey)
    w.tag(18)
  }
  if (m.clusterId !== 0n) {
    w.uint64(m.clusterId)
    w.tag(8)
  }
}

export function readCreateRegionRequest(r: Reader, end: number): CreateRegionRequest {
  const m: CreateRegionRequest = {
    clusterId: 0n,
    startKey: EMPTY,
    endKey: EMPTY,
    version: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.clusterId = r.uint64()
        break
      case 18:
        m.startKey = r.bytes()
        break
      case 26:
        m.endKey = r.bytes()
        break
      case 32:
        m.version = r.uint53()
        break
      default:
        r.unknown(tag, "recoverypb.CreateRegionRequest", [1, 2, 3, 4])
    }
  }
  return m
}

export const CreateRegionRequest: Codec<CreateRegionRequest> = {
  name: "recoverypb.CreateRegionRequest",
  create: makeCreateRegionRequest,
  encode: writeCreateRegionRequest,
  decode: readCreateRegionRequest
}

export interface RecoveryResponse {
  /** Absent if the store refused. */
  region: metapb.Region | undefined
  refusal: string
  /** The same request can succeed a moment later. */
  isTemporary: boolean
}

function makeRecoveryResponse(partial: Partial<RecoveryResponse> = {}): RecoveryResponse {
  return {
    region: partial.region,
    refusal: partial.refusal ?? "",
    isTemporary: partial.isTemporary ?? false
  }
}

export function writeRecoveryResponse(m: RecoveryResponse, w: Writer): void {
  if (m.isTemporary) {
    w.bool(m.isTemporary)
    w.tag(24)
  }
  if (m.refusal !== "") {
    w.string(m.refusal)
    w.tag(18)
  }
  if (m.region !== undefined) {
    const start = w.mark()
    metapb.writeRegion(m.region, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readRecoveryResponse(r: Reader, end: number): RecoveryResponse {
  const m: RecoveryResponse = {
    region: undefined,
    refusal: "",
    isTemporary: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.region = metapb.readRegion(r, to)
        r.leave(to)
        break
      }
      case 18:
        m.refusal = r.string()
        break
      case 24:
        m.isTemporary = r.bool()
        break
      default:
        r.unknown(tag, "recoverypb.RecoveryResponse", [1, 2, 3])
    }
  }
  return m
}

export const RecoveryResponse: Codec<RecoveryResponse> = {
  name: "recoverypb.RecoveryResponse",
  create: makeRecoveryResponse,
  encode: writeRecoveryResponse,
  decode: readRecoveryResponse
}
