/**
 * Generated from proto/grouppb.proto by `bun run generate`; do not edit.
 *
 * ReefKV's own: how the members of a group of schedulers find each other. docs/internals/decisions/0028-scheduler-group.md
 */

import type { Codec } from "../codec/Codec.ts"
import { type Reader } from "../codec/Reader.ts"
import type { Writer } from "../codec/Writer.ts"
import * as metapb from "./metapb.ts"

export interface Member {
  /** Drawn at random for a data directory. */
  id: number
  name: string
  /** host:port */
  address: string
  /** How often its address has changed. The address with the higher count is the newer one. 0 from earlier releases. */
  moves: number
}

function makeMember(partial: Partial<Member> = {}): Member {
  return {
    id: partial.id ?? 0,
    name: partial.name ?? "",
    address: partial.address ?? "",
    moves: partial.moves ?? 0
  }
}

export function writeMember(m: Member, w: Writer): void {
  if (m.moves !== 0) {
    w.uint32(m.moves)
    w.tag(32)
  }
  if (m.address !== "") {
    w.string(m.address)
    w.tag(26)
  }
  if (m.name !== "") {
    w.string(m.name)
    w.tag(18)
  }
  if (m.id !== 0) {
    w.uint53(m.id)
    w.tag(8)
  }
}

export function readMember(r: Reader, end: number): Member {
  const m: Member = {
    id: 0,
    name: "",
    address: "",
    moves: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint53()
        break
      case 18:
        m.name = r.string()
        break
      case 26:
        m.address = r.string()
        break
      case 32:
        m.moves = r.uint32()
        break
      default:
        r.unknown(tag, "grouppb.Member", [1, 2, 3, 4])
    }
  }
  return m
}

export const Member: Codec<Member> = {
  name: "grouppb.Member",
  create: makeMember,
  encode: writeMember,
  decode: readMember
}

/** A member has had the committed entries up to this index on its disk. */
export interface Acknowledged {
  id: number
  index: number
}

function makeAcknowledged(partial: Partial<Acknowledged> = {}): Acknowledged {
  return {
    id: partial.id ?? 0,
    index: partial.index ?? 0
  }
}

export function writeAcknowledged(m: Acknowledged, w: Writer): void {
  if (m.index !== 0) {
    w.uint53(m.index)
    w.tag(16)
  }
  if (m.id !== 0) {
    w.uint53(m.id)
    w.tag(8)
  }
}

export function readAcknowledged(r: Reader, end: number): Acknowledged {
  const m: Acknowledged = {
    id: 0,
    index: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint53()
        break
      case 16:
        m.index = r.uint53()
        break
      default:
        r.unknown(tag, "grouppb.Acknowledged", [1, 2])
    }
  }
  return m
}

export const Acknowledged: Codec<Acknowledged> = {
  name: "grouppb.Acknowledged",
  create: makeAcknowledged,
  encode: writeAcknowledged,
  decode: readAcknowledged
}

export interface HelloRequest {
  /** 0 while the sender belongs to no group. */
  clusterId: bigint
  sender: Member | undefined
}

function makeHelloRequest(partial: Partial<HelloRequest> = {}): HelloRequest {
  return {
    clusterId: partial.clusterId ?? 0n,
    sender: partial.sender
  }
}

export function writeHelloRequest(m: HelloRequest, w: Writer): void {
  if (m.sender !== undefined) {
    const start = w.mark()
    writeMember(m.sender, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.clusterId !== 0n) {
    w.uint64(m.clusterId)
    w.tag(8)
  }
}

export function readHelloRequest(r: Reader, end: number): HelloRequest {
  const m: HelloRequest = {
    clusterId: 0n,
    sender: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.clusterId = r.uint64()
        break
      case 18: {
        const to = r.enter()
        m.sender = readMember(r, to)
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "grouppb.HelloRequest", [1, 2])
    }
  }
  return m
}

export const HelloRequest: Codec<HelloRequest> = {
  name: "grouppb.HelloRequest",
  create: makeHelloRequest,
  encode: writeHelloRequest,
  decode: readHelloRequest
}

export interface HelloResponse {
  /** 0 while the receiver belongs to no group, as a member or as a standby. */
  clusterId: bigint
  receiver: Member | undefined
  /** Its setting, as sorted `name=address`. */
  initialMembers: string[]
  /** Its id is on disk, so it can be a founder. */
  isReady: boolean
  /** Its directory is that of a scheduler that ran alone. */
  hasRecords: boolean
  /** The first members, if it was one of them. */
  founders: Member[]
  members: Member[]
  removed: Member[]
  /** Empty if it knows no leader. */
  leaderAddress: string
  /** It is stopping, and must not be given the leadership. */
  isRetired: boolean
  /** The wall clock of its machine, in Unix milliseconds. 0 from earlier releases. */
  clockMs: number
  /** The time on which most members have agreed, as it knows it; otherwise 0. */
  agreedClockMs: number
  /** In place of `receiver`, while it waits to move to a new address: the member as its directory has it. */
  moving: Member | undefined
  /** The other members that it has heard lately. */
  heardIds: number[]
  /** False from earlier releases, which keep the first address that they learn of a member. */
  followsMoves: boolean
  /** What leaders have reported of each member, as far as it knows. Empty from earlier releases. */
  acknowledged: Acknowledged[]
  /** It is a node that was started with recovery.cluster-id, and belongs to no group yet. */
  isRecovering: boolean
  /** Absent from earlier releases. */
  health: metapb.HealthReport | undefined
}

function makeHelloResponse(partial: Partial<HelloResponse> = {}): HelloResponse {
  return {
    clusterId: partial.clusterId ?? 0n,
    receiver: partial.receiver,
    initialMembers: partial.initialMembers ?? [],
    isReady: partial.isReady ?? false,
    hasRecords: partial.hasRecords ?? false,
    founders: partial.founders ?? [],
    members: partial.members ?? [],
    removed: partial.removed ?? [],
    leaderAddress: partial.leaderAddress ?? "",
    isRetired: partial.isRetired ?? false,
    clockMs: partial.clockMs ?? 0,
    agreedClockMs: partial.agreedClockMs ?? 0,
    moving: partial.moving,
    heardIds: partial.heardIds ?? [],
    followsMoves: partial.followsMoves ?? false,
    acknowledged: partial.acknowledged ?? [],
    isRecovering: partial.isRecovering ?? false,
    health: partial.health
  }
}

export function writeHelloResponse(m: HelloResponse, w: Writer): void {
  if (m.health !== undefined) {
    const start = w.mark()
    metapb.writeHealthReport(m.health, w)
    w.lengthSince(start)
    w.tag(242)
  }
  if (m.isRecovering) {
    w.bool(m.isRecovering)
    w.tag(200)
  }
  for (let i = m.acknowledged.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeAcknowledged(m.acknowledged[i]!, w)
    w.lengthSince(start)
    w.tag(186)
  }
  if (m.followsMoves) {
    w.bool(m.followsMoves)
    w.tag(176)
  }
  if (m.heardIds.length > 0) {
    const list = w.mark()
    for (let i = m.heardIds.length - 1; i >= 0; i--) w.uint53(m.heardIds[i]!)
    w.lengthSince(list)
    w.tag(170)
  }
  if (m.moving !== undefined) {
    const start = w.mark()
    writeMember(m.moving, w)
    w.lengthSince(start)
    w.tag(162)
  }
  if (m.agreedClockMs !== 0) {
    w.uint53(m.agreedClockMs)
    w.tag(96)
  }
  if (m.clockMs !== 0) {
    w.uint53(m.clockMs)
    w.tag(88)
  }
  if (m.isRetired) {
    w.bool(m.isRetired)
    w.tag(80)
  }
  if (m.leaderAddress !== "") {
    w.string(m.leaderAddress)
    w.tag(74)
  }
  for (let i = m.removed.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeMember(m.removed[i]!, w)
    w.lengthSince(start)
    w.tag(66)
  }
  for (let i = m.members.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeMember(m.members[i]!, w)
    w.lengthSince(start)
    w.tag(58)
  }
  for (let i = m.founders.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeMember(m.founders[i]!, w)
    w.lengthSince(start)
    w.tag(50)
  }
  if (m.hasRecords) {
    w.bool(m.hasRecords)
    w.tag(40)
  }
  if (m.isReady) {
    w.bool(m.isReady)
    w.tag(32)
  }
  for (let i = m.initialMembers.length - 1; i >= 0; i--) {
    w.string(m.initialMembers[i]!)
    w.tag(26)
  }
  if (m.receiver !== undefined) {
    const start = w.mark()
    writeMember(m.receiver, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.clusterId !== 0n) {
    w.uint64(m.clusterId)
    w.tag(8)
  }
}

export function readHelloResponse(r: Reader, end: number): HelloResponse {
  const m: HelloResponse = {
    clusterId: 0n,
    receiver: undefined,
    initialMembers: [],
    isReady: false,
    hasRecords: false,
    founders: [],
    members: [],
    removed: [],
    leaderAddress: "",
    isRetired: false,
    clockMs: 0,
    agreedClockMs: 0,
    moving: undefined,
    heardIds: [],
    followsMoves: false,
    acknowledged: [],
    isRecovering: false,
    health: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.clusterId = r.uint64()
        break
      case 18: {
        const to = r.enter()
        m.receiver = readMember(r, to)
        r.leave(to)
        break
      }
      case 26:
        m.initialMembers.push(r.string())
        break
      case 32:
        m.isReady = r.bool()
        break
      case 40:
        m.hasRecords = r.bool()
        break
      case 50: {
        const to = r.enter()
        m.founders.push(readMember(r, to))
        r.leave(to)
        break
      }
      case 58: {
        const to = r.enter()
        m.members.push(readMember(r, to))
        r.leave(to)
        break
      }
      case 66: {
        const to = r.enter()
        m.removed.push(readMember(r, to))
        r.leave(to)
        break
      }
      case 74:
        m.leaderAddress = r.string()
        break
      case 80:
        m.isRetired = r.bool()
        break
      case 88:
        m.clockMs = r.uint53()
        break
      case 96:
        m.agreedClockMs = r.uint53()
        break
      case 162: {
        const to = r.enter()
        m.moving = readMember(r, to)
        r.leave(to)
        break
      }
      case 168:
        m.heardIds.push(r.uint53())
        break
      case 170: {
        const to = r.enterPacked()
        while (r.pos < to) m.heardIds.push(r.uint53())
        r.leavePacked(to)
        break
      }
      case 176:
        m.followsMoves = r.bool()
        break
      case 186: {
        const to = r.enter()
        m.acknowledged.push(readAcknowledged(r, to))
        r.leave(to)
        break
      }
      case 200:
        m.isRecovering = r.bool()
        break
      case 242: {
        const to = r.enter()
        m.health = metapb.readHealthReport(r, to)
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "grouppb.HelloResponse", [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 20, 21, 22, 23, 25, 30])
    }
  }
  return m
}

export const HelloResponse: Codec<HelloResponse> = {
  name: "grouppb.HelloResponse",
  create: makeHelloResponse,
  encode: writeHelloResponse,
  decode: readHelloResponse
}

export interface JoinRequest {
  clusterId: bigint
  member: Member | undefined
  /** From a node: it joins only a group with fewer members, or one in which a member is gone. 0: it joins in any case. */
  seats: number
  /** From a node whose store has run. If that store is removed, the node gets no seat at any address. */
  storeId: number
}

function makeJoinRequest(partial: Partial<JoinRequest> = {}): JoinRequest {
  return {
    clusterId: partial.clusterId ?? 0n,
    member: partial.member,
    seats: partial.seats ?? 0,
    storeId: partial.storeId ?? 0
  }
}

export function writeJoinRequest(m: JoinRequest, w: Writer): void {
  if (m.storeId !== 0) {
    w.uint53(m.storeId)
    w.tag(160)
  }
  if (m.seats !== 0) {
    w.uint32(m.seats)
    w.tag(24)
  }
  if (m.member !== undefined) {
    const start = w.mark()
    writeMember(m.member, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.clusterId !== 0n) {
    w.uint64(m.clusterId)
    w.tag(8)
  }
}

export function readJoinRequest(r: Reader, end: number): JoinRequest {
  const m: JoinRequest = {
    clusterId: 0n,
    member: undefined,
    seats: 0,
    storeId: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.clusterId = r.uint64()
        break
      case 18: {
        const to = r.enter()
        m.member = readMember(r, to)
        r.leave(to)
        break
      }
      case 24:
        m.seats = r.uint32()
        break
      case 160:
        m.storeId = r.uint53()
        break
      default:
        r.unknown(tag, "grouppb.JoinRequest", [1, 2, 3, 20])
    }
  }
  return m
}

export const JoinRequest: Codec<JoinRequest> = {
  name: "grouppb.JoinRequest",
  create: makeJoinRequest,
  encode: writeJoinRequest,
  decode: readJoinRequest
}

export interface JoinResponse {
  /** Empty if the sender is a member. */
  refusal: string
  /** The same request can succeed a moment later. */
  isTemporary: boolean
  members: Member[]
  /** The group needs no further member. */
  hasNoSeat: boolean
  /** With has_no_seat: the stores of the sender's node, if all are removed. A node with one of them ends. */
  removedStoreIds: number[]
}

function makeJoinResponse(partial: Partial<JoinResponse> = {}): JoinResponse {
  return {
    refusal: partial.refusal ?? "",
    isTemporary: partial.isTemporary ?? false,
    members: partial.members ?? [],
    hasNoSeat: partial.hasNoSeat ?? false,
    removedStoreIds: partial.removedStoreIds ?? []
  }
}

export function writeJoinResponse(m: JoinResponse, w: Writer): void {
  if (m.removedStoreIds.length > 0) {
    const list = w.mark()
    for (let i = m.removedStoreIds.length - 1; i >= 0; i--) w.uint53(m.removedStoreIds[i]!)
    w.lengthSince(list)
    w.tag(162)
  }
  if (m.hasNoSeat) {
    w.bool(m.hasNoSeat)
    w.tag(32)
  }
  for (let i = m.members.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeMember(m.members[i]!, w)
    w.lengthSince(start)
    w.tag(26)
  }
  if (m.isTemporary) {
    w.bool(m.isTemporary)
    w.tag(16)
  }
  if (m.refusal !== "") {
    w.string(m.refusal)
    w.tag(10)
  }
}

export function readJoinResponse(r: Reader, end: number): JoinResponse {
  const m: JoinResponse = {
    refusal: "",
    isTemporary: false,
    members: [],
    hasNoSeat: false,
    removedStoreIds: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.refusal = r.string()
        break
      case 16:
        m.isTemporary = r.bool()
        break
      case 26: {
        const to = r.enter()
        m.members.push(readMember(r, to))
        r.leave(to)
        break
      }
      case 32:
        m.hasNoSeat = r.bool()
        break
      case 160:
        m.removedStoreIds.push(r.uint53())
        break
      case 162: {
        const to = r.enterPacked()
        while (r.pos < to) m.removedStoreIds.push(r.uint53())
        r.leavePacked(to)
        break
      }
      default:
        r.unknown(tag, "grouppb.JoinResponse", [1, 2, 3, 4, 20])
    }
  }
  return m
}

export const JoinResponse: Codec<JoinResponse> = {
  name: "grouppb.JoinResponse",
  create: makeJoinResponse,
  encode: writeJoinResponse,
  decode: readJoinResponse
}
