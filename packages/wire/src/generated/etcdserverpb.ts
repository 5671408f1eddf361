/**
 * Generated from proto/etcdserverpb.proto by `bun run generate`; do not edit.
 *
 * The part of etcd v3 that clients call on the PD port: keys, transactions, leases, watches, the member list, and the state
 * of the server and of its authentication. Left out: all changes of members, users and roles, snapshots, and hashes.
 */

import type { Codec } from "../codec/Codec.ts"
import { EMPTY, type Reader } from "../codec/Reader.ts"
import type { Writer } from "../codec/Writer.ts"
import * as mvccpb from "./mvccpb.ts"

export const RangeRequest_SortOrder = {
  NONE: 0,
  ASCEND: 1,
  DESCEND: 2
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type RangeRequest_SortOrder = (typeof RangeRequest_SortOrder)[keyof typeof RangeRequest_SortOrder] | (number & {})

export const RangeRequest_SortTarget = {
  KEY: 0,
  VERSION: 1,
  CREATE: 2,
  MOD: 3,
  VALUE: 4
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type RangeRequest_SortTarget = (typeof RangeRequest_SortTarget)[keyof typeof RangeRequest_SortTarget] | (number & {})

export const Compare_CompareResult = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type Compare_CompareResult = (typeof Compare_CompareResult)[keyof typeof Compare_CompareResult] | (number & {})

export const Compare_CompareTarget = {
  VERSION: 0,
  CREATE: 1,
  MOD: 2,
  VALUE: 3,
  LEASE: 4
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type Compare_CompareTarget = (typeof Compare_CompareTarget)[keyof typeof Compare_CompareTarget] | (number & {})

export const WatchCreateRequest_FilterType = {
  NOPUT: 0,
  NODELETE: 1
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type WatchCreateRequest_FilterType = (typeof WatchCreateRequest_FilterType)[keyof typeof WatchCreateRequest_FilterType] | (number & {})

export const AlarmType = {
  NONE: 0,
  NOSPACE: 1,
  CORRUPT: 2
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type AlarmType = (typeof AlarmType)[keyof typeof AlarmType] | (number & {})

export const AlarmRequest_AlarmAction = {
  GET: 0,
  ACTIVATE: 1,
  DEACTIVATE: 2
} as const
/** Open, as in proto3: a newer peer may send a number that has no name here. */
export type AlarmRequest_AlarmAction = (typeof AlarmRequest_AlarmAction)[keyof typeof AlarmRequest_AlarmAction] | (number & {})

export interface ResponseHeader {
  clusterId: bigint
  memberId: bigint
  revision: number
  raftTerm: number
}

function makeResponseHeader(partial: Partial<ResponseHeader> = {}): ResponseHeader {
  return {
    clusterId: partial.clusterId ?? 0n,
    memberId: partial.memberId ?? 0n,
    revision: partial.revision ?? 0,
    raftTerm: partial.raftTerm ?? 0
  }
}

export function writeResponseHeader(m: ResponseHeader, w: Writer): void {
  if (m.raftTerm !== 0) {
    w.uint53(m.raftTerm)
    w.tag(32)
  }
  if (m.revision !== 0) {
    w.int53(m.revision)
    w.tag(24)
  }
  if (m.memberId !== 0n) {
    w.uint64(m.memberId)
    w.tag(16)
  }
  if (m.clusterId !== 0n) {
    w.uint64(m.clusterId)
    w.tag(8)
  }
}

export function readResponseHeader(r: Reader, end: number): ResponseHeader {
  const m: ResponseHeader = {
    clusterId: 0n,
    memberId: 0n,
    revision: 0,
    raftTerm: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.clusterId = r.uint64()
        break
      case 16:
        m.memberId = r.uint64()
        break
      case 24:
        m.revision = r.int53()
        break
      case 32:
        m.raftTerm = r.uint53()
        break
      default:
        r.unknown(tag, "etcdserverpb.ResponseHeader", [1, 2, 3, 4])
    }
  }
  return m
}

export const ResponseHeader: Codec<ResponseHeader> = {
  name: "etcdserverpb.ResponseHeader",
  create: makeResponseHeader,
  encode: writeResponseHeader,
  decode: readResponseHeader
}

export interface RangeRequest {
  key: Uint8Array
  /** Empty: the one key. A single zero byte: no upper bound. */
  rangeEnd: Uint8Array
  /** 0: no limit. */
  limit: number
  revision: number
  sortOrder: RangeRequest_SortOrder
  sortTarget: RangeRequest_SortTarget
  serializable: boolean
  keysOnly: boolean
  countOnly: boolean
  minModRevision: bigint
  maxModRevision: bigint
  minCreateRevision: bigint
  maxCreateRevision: bigint
}

function makeRangeRequest(partial: Partial<RangeRequest> = {}): RangeRequest {
  return {
    key: partial.key ?? EMPTY,
    rangeEnd: partial.rangeEnd ?? EMPTY,
    limit: partial.limit ?? 0,
    revision: partial.revision ?? 0,
    sortOrder: partial.sortOrder ?? 0,
    sortTarget: partial.sortTarget ?? 0,
    serializable: partial.serializable ?? false,
    keysOnly: partial.keysOnly ?? false,
    countOnly: partial.countOnly ?? false,
    minModRevision: partial.minModRevision ?? 0n,
    maxModRevision: partial.maxModRevision ?? 0n,
    minCreateRevision: partial.minCreateRevision ?? 0n,
    maxCreateRevision: partial.maxCreateRevision ?? 0n
  }
}

export function writeRangeRequest(m: RangeRequest, w: Writer): void {
  if (m.maxCreateRevision !== 0n) {
    w.int64(m.maxCreateRevision)
    w.tag(104)
  }
  if (m.minCreateRevision !== 0n) {
    w.int64(m.minCreateRevision)
    w.tag(96)
  }
  if (m.maxModRevision !== 0n) {
    w.int64(m.maxModRevision)
    w.tag(88)
  }
  if (m.minModRevision !== 0n) {
    w.int64(m.minModRevision)
    w.tag(80)
  }
  if (m.countOnly) {
    w.bool(m.countOnly)
    w.tag(72)
  }
  if (m.keysOnly) {
    w.bool(m.keysOnly)
    w.tag(64)
  }
  if (m.serializable) {
    w.bool(m.serializable)
    w.tag(56)
  }
  if (m.sortTarget !== 0) {
    w.int32(m.sortTarget)
    w.tag(48)
  }
  if (m.sortOrder !== 0) {
    w.int32(m.sortOrder)
    w.tag(40)
  }
  if (m.revision !== 0) {
    w.int53(m.revision)
    w.tag(32)
  }
  if (m.limit !== 0) {
    w.int53(m.limit)
    w.tag(24)
  }
  if (m.rangeEnd.length > 0) {
    w.bytes(m.rangeEnd)
    w.tag(18)
  }
  if (m.key.length > 0) {
    w.bytes(m.key)
    w.tag(10)
  }
}

export function readRangeRequest(r: Reader, end: number): RangeRequest {
  const m: RangeRequest = {
    key: EMPTY,
    rangeEnd: EMPTY,
    limit: 0,
    revision: 0,
    sortOrder: 0,
    sortTarget: 0,
    serializable: false,
    keysOnly: false,
    countOnly: false,
    minModRevision: 0n,
    maxModRevision: 0n,
    minCreateRevision: 0n,
    maxCreateRevision: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.key = r.bytes()
        break
      case 18:
        m.rangeEnd = r.bytes()
        break
      case 24:
        m.limit = r.int53()
        break
      case 32:
        m.revision = r.int53()
        break
      case 40:
        m.sortOrder = r.int32()
        break
      case 48:
        m.sortTarget = r.int32()
        break
      case 56:
        m.serializable = r.bool()
        break
      case 64:
        m.keysOnly = r.bool()
        break
      case 72:
        m.countOnly = r.bool()
        break
      case 80:
        m.minModRevision = r.int64()
        break
      case 88:
        m.maxModRevision = r.int64()
        break
      case 96:
        m.minCreateRevision = r.int64()
        break
      case 104:
        m.maxCreateRevision = r.int64()
        break
      default:
        r.unknown(tag, "etcdserverpb.RangeRequest", [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13])
    }
  }
  return m
}

export const RangeRequest: Codec<RangeRequest> = {
  name: "etcdserverpb.RangeRequest",
  create: makeRangeRequest,
  encode: writeRangeRequest,
  decode: readRangeRequest
}

export interface RangeResponse {
  header: ResponseHeader | undefined
  kvs: mvccpb.KeyValue[]
  more: boolean
  count: number
}

function makeRangeResponse(partial: Partial<RangeResponse> = {}): RangeResponse {
  return {
    header: partial.header,
    kvs: partial.kvs ?? [],
    more: partial.more ?? false,
    count: partial.count ?? 0
  }
}

export function writeRangeResponse(m: RangeResponse, w: Writer): void {
  if (m.count !== 0) {
    w.int53(m.count)
    w.tag(32)
  }
  if (m.more) {
    w.bool(m.more)
    w.tag(24)
  }
  for (let i = m.kvs.length - 1; i >= 0; i--) {
    const start = w.mark()
    mvccpb.writeKeyValue(m.kvs[i]!, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readRangeResponse(r: Reader, end: number): RangeResponse {
  const m: RangeResponse = {
    header: undefined,
    kvs: [],
    more: false,
    count: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.kvs.push(mvccpb.readKeyValue(r, to))
        r.leave(to)
        break
      }
      case 24:
        m.more = r.bool()
        break
      case 32:
        m.count = r.int53()
        break
      default:
        r.unknown(tag, "etcdserverpb.RangeResponse", [1, 2, 3, 4])
    }
  }
  return m
}

export const RangeResponse: Codec<RangeResponse> = {
  name: "etcdserverpb.RangeResponse",
  create: makeRangeResponse,
  encode: writeRangeResponse,
  decode: readRangeResponse
}

export interface PutRequest {
  key: Uint8Array
  value: Uint8Array
  lease: bigint
  prevKv: boolean
  ignoreValue: boolean
  ignoreLease: boolean
}

function makePutRequest(partial: Partial<PutRequest> = {}): PutRequest {
  return {
    key: partial.key ?? EMPTY,
    value: partial.value ?? EMPTY,
    lease: partial.lease ?? 0n,
    prevKv: partial.prevKv ?? false,
    ignoreValue: partial.ignoreValue ?? false,
    ignoreLease: partial.ignoreLease ?? false
  }
}

export function writePutRequest(m: PutRequest, w: Writer): void {
  if (m.ignoreLease) {
    w.bool(m.ignoreLease)
    w.tag(48)
  }
  if (m.ignoreValue) {
    w.bool(m.ignoreValue)
    w.tag(40)
  }
  if (m.prevKv) {
    w.bool(m.prevKv)
    w.tag(32)
  }
  if (m.lease !== 0n) {
    w.int64(m.lease)
    w.tag(24)
  }
  if (m.value.length > 0) {
    w.bytes(m.value)
    w.tag(18)
  }
  if (m.key.length > 0) {
    w.bytes(m.key)
    w.tag(10)
  }
}

export function readPutRequest(r: Reader, end: number): PutRequest {
  const m: PutRequest = {
    key: EMPTY,
    value: EMPTY,
    lease: 0n,
    prevKv: false,
    ignoreValue: false,
    ignoreLease: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.key = r.bytes()
        break
      case 18:
        m.value = r.bytes()
        break
      case 24:
        m.lease = r.int64()
        break
      case 32:
        m.prevKv = r.bool()
        break
      case 40:
        m.ignoreValue = r.bool()
        break
      case 48:
        m.ignoreLease = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.PutRequest", [1, 2, 3, 4, 5, 6])
    }
  }
  return m
}

export const PutRequest: Codec<PutRequest> = {
  name: "etcdserverpb.PutRequest",
  create: makePutRequest,
  encode: writePutRequest,
  decode: readPutRequest
}

export interface PutResponse {
  header: ResponseHeader | undefined
  prevKv: mvccpb.KeyValue | undefined
}

function makePutResponse(partial: Partial<PutResponse> = {}): PutResponse {
  return {
    header: partial.header,
    prevKv: partial.prevKv
  }
}

export function writePutResponse(m: PutResponse, w: Writer): void {
  if (m.prevKv !== undefined) {
    const start = w.mark()
    mvccpb.writeKeyValue(m.prevKv, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readPutResponse(r: Reader, end: number): PutResponse {
  const m: PutResponse = {
    header: undefined,
    prevKv: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.prevKv = mvccpb.readKeyValue(r, to)
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.PutResponse", [1, 2])
    }
  }
  return m
}

export const PutResponse: Codec<PutResponse> = {
  name: "etcdserverpb.PutResponse",
  create: makePutResponse,
  encode: writePutResponse,
  decode: readPutResponse
}

export interface DeleteRangeRequest {
  key: Uint8Array
  rangeEnd: Uint8Array
  prevKv: boolean
}

function makeDeleteRangeRequest(partial: Partial<DeleteRangeRequest> = {}): DeleteRangeRequest {
  return {
    key: partial.key ?? EMPTY,
    rangeEnd: partial.rangeEnd ?? EMPTY,
    prevKv: partial.prevKv ?? false
  }
}

export function writeDeleteRangeRequest(m: DeleteRangeRequest, w: Writer): void {
  if (m.prevKv) {
    w.bool(m.prevKv)
    w.tag(24)
  }
  if (m.rangeEnd.length > 0) {
    w.bytes(m.rangeEnd)
    w.tag(18)
  }
  if (m.key.length > 0) {
    w.bytes(m.key)
    w.tag(10)
  }
}

export function readDeleteRangeRequest(r: Reader, end: number): DeleteRangeRequest {
  const m: DeleteRangeRequest = {
    key: EMPTY,
    rangeEnd: EMPTY,
    prevKv: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.key = r.bytes()
        break
      case 18:
        m.rangeEnd = r.bytes()
        break
      case 24:
        m.prevKv = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.DeleteRangeRequest", [1, 2, 3])
    }
  }
  return m
}

export const DeleteRangeRequest: Codec<DeleteRangeRequest> = {
  name: "etcdserverpb.DeleteRangeRequest",
  create: makeDeleteRangeRequest,
  encode: writeDeleteRangeRequest,
  decode: readDeleteRangeRequest
}

export interface DeleteRangeResponse {
  header: ResponseHeader | undefined
  deleted: number
  prevKvs: mvccpb.KeyValue[]
}

function makeDeleteRangeResponse(partial: Partial<DeleteRangeResponse> = {}): DeleteRangeResponse {
  return {
    header: partial.header,
    deleted: partial.deleted ?? 0,
    prevKvs: partial.prevKvs ?? []
  }
}

export function writeDeleteRangeResponse(m: DeleteRangeResponse, w: Writer): void {
  for (let i = m.prevKvs.length - 1; i >= 0; i--) {
    const start = w.mark()
    mvccpb.writeKeyValue(m.prevKvs[i]!, w)
    w.lengthSince(start)
    w.tag(26)
  }
  if (m.deleted !== 0) {
    w.int53(m.deleted)
    w.tag(16)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readDeleteRangeResponse(r: Reader, end: number): DeleteRangeResponse {
  const m: DeleteRangeResponse = {
    header: undefined,
    deleted: 0,
    prevKvs: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 16:
        m.deleted = r.int53()
        break
      case 26: {
        const to = r.enter()
        m.prevKvs.push(mvccpb.readKeyValue(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.DeleteRangeResponse", [1, 2, 3])
    }
  }
  return m
}

export const DeleteRangeResponse: Codec<DeleteRangeResponse> = {
  name: "etcdserverpb.DeleteRangeResponse",
  create: makeDeleteRangeResponse,
  encode: writeDeleteRangeResponse,
  decode: readDeleteRangeResponse
}

export interface RequestOp {
  request:
    | { readonly case: "requestRange"; readonly value: RangeRequest }
    | { readonly case: "requestPut"; readonly value: PutRequest }
    | { readonly case: "requestDeleteRange"; readonly value: DeleteRangeRequest }
    | { readonly case: "requestTxn"; readonly value: TxnRequest }
    | undefined
}

function makeRequestOp(partial: Partial<RequestOp> = {}): RequestOp {
  return {
    request: partial.request
  }
}

export function writeRequestOp(m: RequestOp, w: Writer): void {
  if (m.request !== undefined) {
    switch (m.request.case) {
      case "requestTxn": {
        const start = w.mark()
        writeTxnRequest(m.request.value, w)
        w.lengthSince(start)
        w.tag(34)
        break
      }
      case "requestDeleteRange": {
        const start = w.mark()
        writeDeleteRangeRequest(m.request.value, w)
        w.lengthSince(start)
        w.tag(26)
        break
      }
      case "requestPut": {
        const start = w.mark()
        writePutRequest(m.request.value, w)
        w.lengthSince(start)
        w.tag(18)
        break
      }
      case "requestRange": {
        const start = w.mark()
        writeRangeRequest(m.request.value, w)
        w.lengthSince(start)
        w.tag(10)
        break
      }
    }
  }
}

export function readRequestOp(r: Reader, end: number): RequestOp {
  const m: RequestOp = {
    request: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.request = { case: "requestRange", value: readRangeRequest(r, to) }
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.request = { case: "requestPut", value: readPutRequest(r, to) }
        r.leave(to)
        break
      }
      case 26: {
        const to = r.enter()
        m.request = { case: "requestDeleteRange", value: readDeleteRangeRequest(r, to) }
        r.leave(to)
        break
      }
      case 34: {
        const to = r.enter()
        m.request = { case: "requestTxn", value: readTxnRequest(r, to) }
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.RequestOp", [1, 2, 3, 4])
    }
  }
  return m
}

export const RequestOp: Codec<RequestOp> = {
  name: "etcdserverpb.RequestOp",
  create: makeRequestOp,
  encode: writeRequestOp,
  decode: readRequestOp
}

export interface ResponseOp {
  response:
    | { readonly case: "responseRange"; readonly value: RangeResponse }
    | { readonly case: "responsePut"; readonly value: PutResponse }
    | { readonly case: "responseDeleteRange"; readonly value: DeleteRangeResponse }
    | { readonly case: "responseTxn"; readonly value: TxnResponse }
    | undefined
}

function makeResponseOp(partial: Partial<ResponseOp> = {}): ResponseOp {
  return {
    response: partial.response
  }
}

export function writeResponseOp(m: ResponseOp, w: Writer): void {
  if (m.response !== undefined) {
    switch (m.response.case) {
      case "responseTxn": {
        const start = w.mark()
        writeTxnResponse(m.response.value, w)
        w.lengthSince(start)
        w.tag(34)
        break
      }
      case "responseDeleteRange": {
        const start = w.mark()
        writeDeleteRangeResponse(m.response.value, w)
        w.lengthSince(start)
        w.tag(26)
        break
      }
      case "responsePut": {
        const start = w.mark()
        writePutResponse(m.response.value, w)
        w.lengthSince(start)
        w.tag(18)
        break
      }
      case "responseRange": {
        const start = w.mark()
        writeRangeResponse(m.response.value, w)
        w.lengthSince(start)
        w.tag(10)
        break
      }
    }
  }
}

export function readResponseOp(r: Reader, end: number): ResponseOp {
  const m: ResponseOp = {
    response: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.response = { case: "responseRange", value: readRangeResponse(r, to) }
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.response = { case: "responsePut", value: readPutResponse(r, to) }
        r.leave(to)
        break
      }
      case 26: {
        const to = r.enter()
        m.response = { case: "responseDeleteRange", value: readDeleteRangeResponse(r, to) }
        r.leave(to)
        break
      }
      case 34: {
        const to = r.enter()
        m.response = { case: "responseTxn", value: readTxnResponse(r, to) }
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.ResponseOp", [1, 2, 3, 4])
    }
  }
  return m
}

export const ResponseOp: Codec<ResponseOp> = {
  name: "etcdserverpb.ResponseOp",
  create: makeResponseOp,
  encode: writeResponseOp,
  decode: readResponseOp
}

export interface Compare {
  result: Compare_CompareResult
  target: Compare_CompareTarget
  key: Uint8Array
  targetUnion:
    | { readonly case: "version"; readonly value: bigint }
    | { readonly case: "createRevision"; readonly value: bigint }
    | { readonly case: "modRevision"; readonly value: bigint }
    | { readonly case: "value"; readonly value: Uint8Array }
    | { readonly case: "lease"; readonly value: bigint }
    | undefined
  /** Every key of the range must fit. */
  rangeEnd: Uint8Array
}

function makeCompare(partial: Partial<Compare> = {}): Compare {
  return {
    result: partial.result ?? 0,
    target: partial.target ?? 0,
    key: partial.key ?? EMPTY,
    targetUnion: partial.targetUnion,
    rangeEnd: partial.rangeEnd ?? EMPTY
  }
}

export function writeCompare(m: Compare, w: Writer): void {
  if (m.rangeEnd.length > 0) {
    w.bytes(m.rangeEnd)
    w.tag(514)
  }
  if (m.targetUnion !== undefined) {
    switch (m.targetUnion.case) {
      case "lease": {
        w.int64(m.targetUnion.value)
        w.tag(64)
        break
      }
      case "value": {
        w.bytes(m.targetUnion.value)
        w.tag(58)
        break
      }
      case "modRevision": {
        w.int64(m.targetUnion.value)
        w.tag(48)
        break
      }
      case "createRevision": {
        w.int64(m.targetUnion.value)
        w.tag(40)
        break
      }
      case "version": {
        w.int64(m.targetUnion.value)
        w.tag(32)
        break
      }
    }
  }
  if (m.key.length > 0) {
    w.bytes(m.key)
    w.tag(26)
  }
  if (m.target !== 0) {
    w.int32(m.target)
    w.tag(16)
  }
  if (m.result !== 0) {
    w.int32(m.result)
    w.tag(8)
  }
}

export function readCompare(r: Reader, end: number): Compare {
  const m: Compare = {
    result: 0,
    target: 0,
    key: EMPTY,
    targetUnion: undefined,
    rangeEnd: EMPTY
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.result = r.int32()
        break
      case 16:
        m.target = r.int32()
        break
      case 26:
        m.key = r.bytes()
        break
      case 32:
        m.targetUnion = { case: "version", value: r.int64() }
        break
      case 40:
        m.targetUnion = { case: "createRevision", value: r.int64() }
        break
      case 48:
        m.targetUnion = { case: "modRevision", value: r.int64() }
        break
      case 58:
        m.targetUnion = { case: "value", value: r.bytes() }
        break
      case 64:
        m.targetUnion = { case: "lease", value: r.int64() }
        break
      case 514:
        m.rangeEnd = r.bytes()
        break
      default:
        r.unknown(tag, "etcdserverpb.Compare", [1, 2, 3, 4, 5, 6, 7, 8, 64])
    }
  }
  return m
}

export const Compare: Codec<Compare> = {
  name: "etcdserverpb.Compare",
  create: makeCompare,
  encode: writeCompare,
  decode: readCompare
}

export interface TxnRequest {
  compare: Compare[]
  success: RequestOp[]
  failure: RequestOp[]
}

function makeTxnRequest(partial: Partial<TxnRequest> = {}): TxnRequest {
  return {
    compare: partial.compare ?? [],
    success: partial.success ?? [],
    failure: partial.failure ?? []
  }
}

export function writeTxnRequest(m: TxnRequest, w: Writer): void {
  for (let i = m.failure.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeRequestOp(m.failure[i]!, w)
    w.lengthSince(start)
    w.tag(26)
  }
  for (let i = m.success.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeRequestOp(m.success[i]!, w)
    w.lengthSince(start)
    w.tag(18)
  }
  for (let i = m.compare.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeCompare(m.compare[i]!, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readTxnRequest(r: Reader, end: number): TxnRequest {
  const m: TxnRequest = {
    compare: [],
    success: [],
    failure: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.compare.push(readCompare(r, to))
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.success.push(readRequestOp(r, to))
        r.leave(to)
        break
      }
      case 26: {
        const to = r.enter()
        m.failure.push(readRequestOp(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.TxnRequest", [1, 2, 3])
    }
  }
  return m
}

export const TxnRequest: Codec<TxnRequest> = {
  name: "etcdserverpb.TxnRequest",
  create: makeTxnRequest,
  encode: writeTxnRequest,
  decode: readTxnRequest
}

export interface TxnResponse {
  header: ResponseHeader | undefined
  succeeded: boolean
  responses: ResponseOp[]
}

function makeTxnResponse(partial: Partial<TxnResponse> = {}): TxnResponse {
  return {
    header: partial.header,
    succeeded: partial.succeeded ?? false,
    responses: partial.responses ?? []
  }
}

export function writeTxnResponse(m: TxnResponse, w: Writer): void {
  for (let i = m.responses.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeResponseOp(m.responses[i]!, w)
    w.lengthSince(start)
    w.tag(26)
  }
  if (m.succeeded) {
    w.bool(m.succeeded)
    w.tag(16)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readTxnResponse(r: Reader, end: number): TxnResponse {
  const m: TxnResponse = {
    header: undefined,
    succeeded: false,
    responses: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 16:
        m.succeeded = r.bool()
        break
      case 26: {
        const to = r.enter()
        m.responses.push(readResponseOp(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.TxnResponse", [1, 2, 3])
    }
  }
  return m
}

export const TxnResponse: Codec<TxnResponse> = {
  name: "etcdserverpb.TxnResponse",
  create: makeTxnResponse,
  encode: writeTxnResponse,
  decode: readTxnResponse
}

export interface CompactionRequest {
  revision: number
  physical: boolean
}

function makeCompactionRequest(partial: Partial<CompactionRequest> = {}): CompactionRequest {
  return {
    revision: partial.revision ?? 0,
    physical: partial.physical ?? false
  }
}

export function writeCompactionRequest(m: CompactionRequest, w: Writer): void {
  if (m.physical) {
    w.bool(m.physical)
    w.tag(16)
  }
  if (m.revision !== 0) {
    w.int53(m.revision)
    w.tag(8)
  }
}

export function readCompactionRequest(r: Reader, end: number): CompactionRequest {
  const m: CompactionRequest = {
    revision: 0,
    physical: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.revision = r.int53()
        break
      case 16:
        m.physical = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.CompactionRequest", [1, 2])
    }
  }
  return m
}

export const CompactionRequest: Codec<CompactionRequest> = {
  name: "etcdserverpb.CompactionRequest",
  create: makeCompactionRequest,
  encode: writeCompactionRequest,
  decode: readCompactionRequest
}

export interface CompactionResponse {
  header: ResponseHeader | undefined
}

function makeCompactionResponse(partial: Partial<CompactionResponse> = {}): CompactionResponse {
  return {
    header: partial.header
  }
}

export function writeCompactionResponse(m: CompactionResponse, w: Writer): void {
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readCompactionResponse(r: Reader, end: number): CompactionResponse {
  const m: CompactionResponse = {
    header: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.CompactionResponse", [1])
    }
  }
  return m
}

export const CompactionResponse: Codec<CompactionResponse> = {
  name: "etcdserverpb.CompactionResponse",
  create: makeCompactionResponse,
  encode: writeCompactionResponse,
  decode: readCompactionResponse
}

export interface WatchRequest {
  requestUnion:
    | { readonly case: "createRequest"; readonly value: WatchCreateRequest }
    | { readonly case: "cancelRequest"; readonly value: WatchCancelRequest }
    | { readonly case: "progressRequest"; readonly value: WatchProgressRequest }
    | undefined
}

function makeWatchRequest(partial: Partial<WatchRequest> = {}): WatchRequest {
  return {
    requestUnion: partial.requestUnion
  }
}

export function writeWatchRequest(m: WatchRequest, w: Writer): void {
  if (m.requestUnion !== undefined) {
    switch (m.requestUnion.case) {
      case "progressRequest": {
        const start = w.mark()
        writeWatchProgressRequest(m.requestUnion.value, w)
        w.lengthSince(start)
        w.tag(26)
        break
      }
      case "cancelRequest": {
        const start = w.mark()
        writeWatchCancelRequest(m.requestUnion.value, w)
        w.lengthSince(start)
        w.tag(18)
        break
      }
      case "createRequest": {
        const start = w.mark()
        writeWatchCreateRequest(m.requestUnion.value, w)
        w.lengthSince(start)
        w.tag(10)
        break
      }
    }
  }
}

export function readWatchRequest(r: Reader, end: number): WatchRequest {
  const m: WatchRequest = {
    requestUnion: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.requestUnion = { case: "createRequest", value: readWatchCreateRequest(r, to) }
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.requestUnion = { case: "cancelRequest", value: readWatchCancelRequest(r, to) }
        r.leave(to)
        break
      }
      case 26: {
        const to = r.enter()
        m.requestUnion = { case: "progressRequest", value: readWatchProgressRequest(r, to) }
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.WatchRequest", [1, 2, 3])
    }
  }
  return m
}

export const WatchRequest: Codec<WatchRequest> = {
  name: "etcdserverpb.WatchRequest",
  create: makeWatchRequest,
  encode: writeWatchRequest,
  decode: readWatchRequest
}

export interface WatchCreateRequest {
  key: Uint8Array
  rangeEnd: Uint8Array
  /** 0: events after this request. */
  startRevision: number
  progressNotify: boolean
  filters: WatchCreateRequest_FilterType[]
  prevKv: boolean
  /** 0: the server chooses one. */
  watchId: number
  fragment: boolean
}

function makeWatchCreateRequest(partial: Partial<WatchCreateRequest> = {}): WatchCreateRequest {
  return {
    key: partial.key ?? EMPTY,
    rangeEnd: partial.rangeEnd ?? EMPTY,
    startRevision: partial.startRevision ?? 0,
    progressNotify: partial.progressNotify ?? false,
    filters: partial.filters ?? [],
    prevKv: partial.prevKv ?? false,
    watchId: partial.watchId ?? 0,
    fragment: partial.fragment ?? false
  }
}

export function writeWatchCreateRequest(m: WatchCreateRequest, w: Writer): void {
  if (m.fragment) {
    w.bool(m.fragment)
    w.tag(64)
  }
  if (m.watchId !== 0) {
    w.int53(m.watchId)
    w.tag(56)
  }
  if (m.prevKv) {
    w.bool(m.prevKv)
    w.tag(48)
  }
  if (m.filters.length > 0) {
    const list = w.mark()
    for (let i = m.filters.length - 1; i >= 0; i--) w.int32(m.filters[i]!)
    w.lengthSince(list)
    w.tag(42)
  }
  if (m.progressNotify) {
    w.bool(m.progressNotify)
    w.tag(32)
  }
  if (m.startRevision !== 0) {
    w.int53(m.startRevision)
    w.tag(24)
  }
  if (m.rangeEnd.length > 0) {
    w.bytes(m.rangeEnd)
    w.tag(18)
  }
  if (m.key.length > 0) {
    w.bytes(m.key)
    w.tag(10)
  }
}

export function readWatchCreateRequest(r: Reader, end: number): WatchCreateRequest {
  const m: WatchCreateRequest = {
    key: EMPTY,
    rangeEnd: EMPTY,
    startRevision: 0,
    progressNotify: false,
    filters: [],
    prevKv: false,
    watchId: 0,
    fragment: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.key = r.bytes()
        break
      case 18:
        m.rangeEnd = r.bytes()
        break
      case 24:
        m.startRevision = r.int53()
        break
      case 32:
        m.progressNotify = r.bool()
        break
      case 40:
        m.filters.push(r.int32())
        break
      case 42: {
        const to = r.enterPacked()
        while (r.pos < to) m.filters.push(r.int32())
        r.leavePacked(to)
        break
      }
      case 48:
        m.prevKv = r.bool()
        break
      case 56:
        m.watchId = r.int53()
        break
      case 64:
        m.fragment = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.WatchCreateRequest", [1, 2, 3, 4, 5, 6, 7, 8])
    }
  }
  return m
}

export const WatchCreateRequest: Codec<WatchCreateRequest> = {
  name: "etcdserverpb.WatchCreateRequest",
  create: makeWatchCreateRequest,
  encode: writeWatchCreateRequest,
  decode: readWatchCreateRequest
}

export interface WatchCancelRequest {
  watchId: number
}

function makeWatchCancelRequest(partial: Partial<WatchCancelRequest> = {}): WatchCancelRequest {
  return {
    watchId: partial.watchId ?? 0
  }
}

export function writeWatchCancelRequest(m: WatchCancelRequest, w: Writer): void {
  if (m.watchId !== 0) {
    w.int53(m.watchId)
    w.tag(8)
  }
}

export function readWatchCancelRequest(r: Reader, end: number): WatchCancelRequest {
  const m: WatchCancelRequest = {
    watchId: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.watchId = r.int53()
        break
      default:
        r.unknown(tag, "etcdserverpb.WatchCancelRequest", [1])
    }
  }
  return m
}

export const WatchCancelRequest: Codec<WatchCancelRequest> = {
  name: "etcdserverpb.WatchCancelRequest",
  create: makeWatchCancelRequest,
  encode: writeWatchCancelRequest,
  decode: readWatchCancelRequest
}

export interface WatchProgressRequest {}

function makeWatchProgressRequest(_partial?: Partial<WatchProgressRequest>): WatchProgressRequest {
  return {}
}

export function writeWatchProgressRequest(_m: WatchProgressRequest, _w: Writer): void {}

export function readWatchProgressRequest(r: Reader, end: number): WatchProgressRequest {
  const m: WatchProgressRequest = {}
  while (r.pos < end) {
    const tag = r.tag()
    r.unknown(tag, "etcdserverpb.WatchProgressRequest", [])
  }
  return m
}

export const WatchProgressRequest: Codec<WatchProgressRequest> = {
  name: "etcdserverpb.WatchProgressRequest",
  create: makeWatchProgressRequest,
  encode: writeWatchProgressRequest,
  decode: readWatchProgressRequest
}

export interface WatchResponse {
  header: ResponseHeader | undefined
  /** -1: for all watches of the stream, or for a watch that was not created. */
  watchId: number
  created: boolean
  canceled: boolean
  /** Above 0 if the watch was canceled because its next events are no longer kept. */
  compactRevision: number
  cancelReason: string
  fragment: boolean
  events: mvccpb.Event[]
}

function makeWatchResponse(partial: Partial<WatchResponse> = {}): WatchResponse {
  return {
    header: partial.header,
    watchId: partial.watchId ?? 0,
    created: partial.created ?? false,
    canceled: partial.canceled ?? false,
    compactRevision: partial.compactRevision ?? 0,
    cancelReason: partial.cancelReason ?? "",
    fragment: partial.fragment ?? false,
    events: partial.events ?? []
  }
}

export function writeWatchResponse(m: WatchResponse, w: Writer): void {
  for (let i = m.events.length - 1; i >= 0; i--) {
    const start = w.mark()
    mvccpb.writeEvent(m.events[i]!, w)
    w.lengthSince(start)
    w.tag(90)
  }
  if (m.fragment) {
    w.bool(m.fragment)
    w.tag(56)
  }
  if (m.cancelReason !== "") {
    w.string(m.cancelReason)
    w.tag(50)
  }
  if (m.compactRevision !== 0) {
    w.int53(m.compactRevision)
    w.tag(40)
  }
  if (m.canceled) {
    w.bool(m.canceled)
    w.tag(32)
  }
  if (m.created) {
    w.bool(m.created)
    w.tag(24)
  }
  if (m.watchId !== 0) {
    w.int53(m.watchId)
    w.tag(16)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readWatchResponse(r: Reader, end: number): WatchResponse {
  const m: WatchResponse = {
    header: undefined,
    watchId: 0,
    created: false,
    canceled: false,
    compactRevision: 0,
    cancelReason: "",
    fragment: false,
    events: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 16:
        m.watchId = r.int53()
        break
      case 24:
        m.created = r.bool()
        break
      case 32:
        m.canceled = r.bool()
        break
      case 40:
        m.compactRevision = r.int53()
        break
      case 50:
        m.cancelReason = r.string()
        break
      case 56:
        m.fragment = r.bool()
        break
      case 90: {
        const to = r.enter()
        m.events.push(mvccpb.readEvent(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.WatchResponse", [1, 2, 3, 4, 5, 6, 7, 11])
    }
  }
  return m
}

export const WatchResponse: Codec<WatchResponse> = {
  name: "etcdserverpb.WatchResponse",
  create: makeWatchResponse,
  encode: writeWatchResponse,
  decode: readWatchResponse
}

export interface LeaseGrantRequest {
  /** Seconds. */
  ttl: bigint
  /** 0: the server chooses one. */
  id: bigint
}

function makeLeaseGrantRequest(partial: Partial<LeaseGrantRequest> = {}): LeaseGrantRequest {
  return {
    ttl: partial.ttl ?? 0n,
    id: partial.id ?? 0n
  }
}

export function writeLeaseGrantRequest(m: LeaseGrantRequest, w: Writer): void {
  if (m.id !== 0n) {
    w.int64(m.id)
    w.tag(16)
  }
  if (m.ttl !== 0n) {
    w.int64(m.ttl)
    w.tag(8)
  }
}

export function readLeaseGrantRequest(r: Reader, end: number): LeaseGrantRequest {
  const m: LeaseGrantRequest = {
    ttl: 0n,
    id: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.ttl = r.int64()
        break
      case 16:
        m.id = r.int64()
        break
      default:
        r.unknown(tag, "etcdserverpb.LeaseGrantRequest", [1, 2])
    }
  }
  return m
}

export const LeaseGrantRequest: Codec<LeaseGrantRequest> = {
  name: "etcdserverpb.LeaseGrantRequest",
  create: makeLeaseGrantRequest,
  encode: writeLeaseGrantRequest,
  decode: readLeaseGrantRequest
}

export interface LeaseGrantResponse {
  header: ResponseHeader | undefined
  id: bigint
  ttl: bigint
  error: string
}

function makeLeaseGrantResponse(partial: Partial<LeaseGrantResponse> = {}): LeaseGrantResponse {
  return {
    header: partial.header,
    id: partial.id ?? 0n,
    ttl: partial.ttl ?? 0n,
    error: partial.error ?? ""
  }
}

export function writeLeaseGrantResponse(m: LeaseGrantResponse, w: Writer): void {
  if (m.error !== "") {
    w.string(m.error)
    w.tag(34)
  }
  if (m.ttl !== 0n) {
    w.int64(m.ttl)
    w.tag(24)
  }
  if (m.id !== 0n) {
    w.int64(m.id)
    w.tag(16)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readLeaseGrantResponse(r: Reader, end: number): LeaseGrantResponse {
  const m: LeaseGrantResponse = {
    header: undefined,
    id: 0n,
    ttl: 0n,
    error: ""
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 16:
        m.id = r.int64()
        break
      case 24:
        m.ttl = r.int64()
        break
      case 34:
        m.error = r.string()
        break
      default:
        r.unknown(tag, "etcdserverpb.LeaseGrantResponse", [1, 2, 3, 4])
    }
  }
  return m
}

export const LeaseGrantResponse: Codec<LeaseGrantResponse> = {
  name: "etcdserverpb.LeaseGrantResponse",
  create: makeLeaseGrantResponse,
  encode: writeLeaseGrantResponse,
  decode: readLeaseGrantResponse
}

export interface LeaseRevokeRequest {
  id: bigint
}

function makeLeaseRevokeRequest(partial: Partial<LeaseRevokeRequest> = {}): LeaseRevokeRequest {
  return {
    id: partial.id ?? 0n
  }
}

export function writeLeaseRevokeRequest(m: LeaseRevokeRequest, w: Writer): void {
  if (m.id !== 0n) {
    w.int64(m.id)
    w.tag(8)
  }
}

export function readLeaseRevokeRequest(r: Reader, end: number): LeaseRevokeRequest {
  const m: LeaseRevokeRequest = {
    id: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.int64()
        break
      default:
        r.unknown(tag, "etcdserverpb.LeaseRevokeRequest", [1])
    }
  }
  return m
}

export const LeaseRevokeRequest: Codec<LeaseRevokeRequest> = {
  name: "etcdserverpb.LeaseRevokeRequest",
  create: makeLeaseRevokeRequest,
  encode: writeLeaseRevokeRequest,
  decode: readLeaseRevokeRequest
}

export interface LeaseRevokeResponse {
  header: ResponseHeader | undefined
}

function makeLeaseRevokeResponse(partial: Partial<LeaseRevokeResponse> = {}): LeaseRevokeResponse {
  return {
    header: partial.header
  }
}

export function writeLeaseRevokeResponse(m: LeaseRevokeResponse, w: Writer): void {
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readLeaseRevokeResponse(r: Reader, end: number): LeaseRevokeResponse {
  const m: LeaseRevokeResponse = {
    header: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.LeaseRevokeResponse", [1])
    }
  }
  return m
}

export const LeaseRevokeResponse: Codec<LeaseRevokeResponse> = {
  name: "etcdserverpb.LeaseRevokeResponse",
  create: makeLeaseRevokeResponse,
  encode: writeLeaseRevokeResponse,
  decode: readLeaseRevokeResponse
}

export interface LeaseKeepAliveRequest {
  id: bigint
}

function makeLeaseKeepAliveRequest(partial: Partial<LeaseKeepAliveRequest> = {}): LeaseKeepAliveRequest {
  return {
    id: partial.id ?? 0n
  }
}

export function writeLeaseKeepAliveRequest(m: LeaseKeepAliveRequest, w: Writer): void {
  if (m.id !== 0n) {
    w.int64(m.id)
    w.tag(8)
  }
}

export function readLeaseKeepAliveRequest(r: Reader, end: number): LeaseKeepAliveRequest {
  const m: LeaseKeepAliveRequest = {
    id: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.int64()
        break
      default:
        r.unknown(tag, "etcdserverpb.LeaseKeepAliveRequest", [1])
    }
  }
  return m
}

export const LeaseKeepAliveRequest: Codec<LeaseKeepAliveRequest> = {
  name: "etcdserverpb.LeaseKeepAliveRequest",
  create: makeLeaseKeepAliveRequest,
  encode: writeLeaseKeepAliveRequest,
  decode: readLeaseKeepAliveRequest
}

export interface LeaseKeepAliveResponse {
  header: ResponseHeader | undefined
  id: bigint
  /** 0: there is no such lease. */
  ttl: bigint
}

function makeLeaseKeepAliveResponse(partial: Partial<LeaseKeepAliveResponse> = {}): LeaseKeepAliveResponse {
  return {
    header: partial.header,
    id: partial.id ?? 0n,
    ttl: partial.ttl ?? 0n
  }
}

export function writeLeaseKeepAliveResponse(m: LeaseKeepAliveResponse, w: Writer): void {
  if (m.ttl !== 0n) {
    w.int64(m.ttl)
    w.tag(24)
  }
  if (m.id !== 0n) {
    w.int64(m.id)
    w.tag(16)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readLeaseKeepAliveResponse(r: Reader, end: number): LeaseKeepAliveResponse {
  const m: LeaseKeepAliveResponse = {
    header: undefined,
    id: 0n,
    ttl: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 16:
        m.id = r.int64()
        break
      case 24:
        m.ttl = r.int64()
        break
      default:
        r.unknown(tag, "etcdserverpb.LeaseKeepAliveResponse", [1, 2, 3])
    }
  }
  return m
}

export const LeaseKeepAliveResponse: Codec<LeaseKeepAliveResponse> = {
  name: "etcdserverpb.LeaseKeepAliveResponse",
  create: makeLeaseKeepAliveResponse,
  encode: writeLeaseKeepAliveResponse,
  decode: readLeaseKeepAliveResponse
}

export interface LeaseTimeToLiveRequest {
  id: bigint
  keys: boolean
}

function makeLeaseTimeToLiveRequest(partial: Partial<LeaseTimeToLiveRequest> = {}): LeaseTimeToLiveRequest {
  return {
    id: partial.id ?? 0n,
    keys: partial.keys ?? false
  }
}

export function writeLeaseTimeToLiveRequest(m: LeaseTimeToLiveRequest, w: Writer): void {
  if (m.keys) {
    w.bool(m.keys)
    w.tag(16)
  }
  if (m.id !== 0n) {
    w.int64(m.id)
    w.tag(8)
  }
}

export function readLeaseTimeToLiveRequest(r: Reader, end: number): LeaseTimeToLiveRequest {
  const m: LeaseTimeToLiveRequest = {
    id: 0n,
    keys: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.int64()
        break
      case 16:
        m.keys = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.LeaseTimeToLiveRequest", [1, 2])
    }
  }
  return m
}

export const LeaseTimeToLiveRequest: Codec<LeaseTimeToLiveRequest> = {
  name: "etcdserverpb.LeaseTimeToLiveRequest",
  create: makeLeaseTimeToLiveRequest,
  encode: writeLeaseTimeToLiveRequest,
  decode: readLeaseTimeToLiveRequest
}

export interface LeaseTimeToLiveResponse {
  header: ResponseHeader | undefined
  id: bigint
  /** Seconds left; -1 if there is no such lease. */
  ttl: bigint
  grantedTTL: bigint
  keys: Uint8Array[]
}

function makeLeaseTimeToLiveResponse(partial: Partial<LeaseTimeToLiveResponse> = {}): LeaseTimeToLiveResponse {
  return {
    header: partial.header,
    id: partial.id ?? 0n,
    ttl: partial.ttl ?? 0n,
    grantedTTL: partial.grantedTTL ?? 0n,
    keys: partial.keys ?? []
  }
}

export function writeLeaseTimeToLiveResponse(m: LeaseTimeToLiveResponse, w: Writer): void {
  for (let i = m.keys.length - 1; i >= 0; i--) {
    w.bytes(m.keys[i]!)
    w.tag(42)
  }
  if (m.grantedTTL !== 0n) {
    w.int64(m.grantedTTL)
    w.tag(32)
  }
  if (m.ttl !== 0n) {
    w.int64(m.ttl)
    w.tag(24)
  }
  if (m.id !== 0n) {
    w.int64(m.id)
    w.tag(16)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readLeaseTimeToLiveResponse(r: Reader, end: number): LeaseTimeToLiveResponse {
  const m: LeaseTimeToLiveResponse = {
    header: undefined,
    id: 0n,
    ttl: 0n,
    grantedTTL: 0n,
    keys: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 16:
        m.id = r.int64()
        break
      case 24:
        m.ttl = r.int64()
        break
      case 32:
        m.grantedTTL = r.int64()
        break
      case 42:
        m.keys.push(r.bytes())
        break
      default:
        r.unknown(tag, "etcdserverpb.LeaseTimeToLiveResponse", [1, 2, 3, 4, 5])
    }
  }
  return m
}

export const LeaseTimeToLiveResponse: Codec<LeaseTimeToLiveResponse> = {
  name: "etcdserverpb.LeaseTimeToLiveResponse",
  create: makeLeaseTimeToLiveResponse,
  encode: writeLeaseTimeToLiveResponse,
  decode: readLeaseTimeToLiveResponse
}

export interface LeaseLeasesRequest {}

function makeLeaseLeasesRequest(_partial?: Partial<LeaseLeasesRequest>): LeaseLeasesRequest {
  return {}
}

export function writeLeaseLeasesRequest(_m: LeaseLeasesRequest, _w: Writer): void {}

export function readLeaseLeasesRequest(r: Reader, end: number): LeaseLeasesRequest {
  const m: LeaseLeasesRequest = {}
  while (r.pos < end) {
    const tag = r.tag()
    r.unknown(tag, "etcdserverpb.LeaseLeasesRequest", [])
  }
  return m
}

export const LeaseLeasesRequest: Codec<LeaseLeasesRequest> = {
  name: "etcdserverpb.LeaseLeasesRequest",
  create: makeLeaseLeasesRequest,
  encode: writeLeaseLeasesRequest,
  decode: readLeaseLeasesRequest
}

export interface LeaseStatus {
  id: bigint
}

function makeLeaseStatus(partial: Partial<LeaseStatus> = {}): LeaseStatus {
  return {
    id: partial.id ?? 0n
  }
}

export function writeLeaseStatus(m: LeaseStatus, w: Writer): void {
  if (m.id !== 0n) {
    w.int64(m.id)
    w.tag(8)
  }
}

export function readLeaseStatus(r: Reader, end: number): LeaseStatus {
  const m: LeaseStatus = {
    id: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.int64()
        break
      default:
        r.unknown(tag, "etcdserverpb.LeaseStatus", [1])
    }
  }
  return m
}

export const LeaseStatus: Codec<LeaseStatus> = {
  name: "etcdserverpb.LeaseStatus",
  create: makeLeaseStatus,
  encode: writeLeaseStatus,
  decode: readLeaseStatus
}

export interface LeaseLeasesResponse {
  header: ResponseHeader | undefined
  leases: LeaseStatus[]
}

function makeLeaseLeasesResponse(partial: Partial<LeaseLeasesResponse> = {}): LeaseLeasesResponse {
  return {
    header: partial.header,
    leases: partial.leases ?? []
  }
}

export function writeLeaseLeasesResponse(m: LeaseLeasesResponse, w: Writer): void {
  for (let i = m.leases.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeLeaseStatus(m.leases[i]!, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readLeaseLeasesResponse(r: Reader, end: number): LeaseLeasesResponse {
  const m: LeaseLeasesResponse = {
    header: undefined,
    leases: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.leases.push(readLeaseStatus(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.LeaseLeasesResponse", [1, 2])
    }
  }
  return m
}

export const LeaseLeasesResponse: Codec<LeaseLeasesResponse> = {
  name: "etcdserverpb.LeaseLeasesResponse",
  create: makeLeaseLeasesResponse,
  encode: writeLeaseLeasesResponse,
  decode: readLeaseLeasesResponse
}

export interface Member {
  id: bigint
  name: string
  peerURLs: string[]
  clientURLs: string[]
  isLearner: boolean
}

function makeMember(partial: Partial<Member> = {}): Member {
  return {
    id: partial.id ?? 0n,
    name: partial.name ?? "",
    peerURLs: partial.peerURLs ?? [],
    clientURLs: partial.clientURLs ?? [],
    isLearner: partial.isLearner ?? false
  }
}

export function writeMember(m: Member, w: Writer): void {
  if (m.isLearner) {
    w.bool(m.isLearner)
    w.tag(40)
  }
  for (let i = m.clientURLs.length - 1; i >= 0; i--) {
    w.string(m.clientURLs[i]!)
    w.tag(34)
  }
  for (let i = m.peerURLs.length - 1; i >= 0; i--) {
    w.string(m.peerURLs[i]!)
    w.tag(26)
  }
  if (m.name !== "") {
    w.string(m.name)
    w.tag(18)
  }
  if (m.id !== 0n) {
    w.uint64(m.id)
    w.tag(8)
  }
}

export function readMember(r: Reader, end: number): Member {
  const m: Member = {
    id: 0n,
    name: "",
    peerURLs: [],
    clientURLs: [],
    isLearner: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint64()
        break
      case 18:
        m.name = r.string()
        break
      case 26:
        m.peerURLs.push(r.string())
        break
      case 34:
        m.clientURLs.push(r.string())
        break
      case 40:
        m.isLearner = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.Member", [1, 2, 3, 4, 5])
    }
  }
  return m
}

export const Member: Codec<Member> = {
  name: "etcdserverpb.Member",
  create: makeMember,
  encode: writeMember,
  decode: readMember
}

export interface MemberAddRequest {
  peerURLs: string[]
  isLearner: boolean
}

function makeMemberAddRequest(partial: Partial<MemberAddRequest> = {}): MemberAddRequest {
  return {
    peerURLs: partial.peerURLs ?? [],
    isLearner: partial.isLearner ?? false
  }
}

export function writeMemberAddRequest(m: MemberAddRequest, w: Writer): void {
  if (m.isLearner) {
    w.bool(m.isLearner)
    w.tag(16)
  }
  for (let i = m.peerURLs.length - 1; i >= 0; i--) {
    w.string(m.peerURLs[i]!)
    w.tag(10)
  }
}

export function readMemberAddRequest(r: Reader, end: number): MemberAddRequest {
  const m: MemberAddRequest = {
    peerURLs: [],
    isLearner: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.peerURLs.push(r.string())
        break
      case 16:
        m.isLearner = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.MemberAddRequest", [1, 2])
    }
  }
  return m
}

export const MemberAddRequest: Codec<MemberAddRequest> = {
  name: "etcdserverpb.MemberAddRequest",
  create: makeMemberAddRequest,
  encode: writeMemberAddRequest,
  decode: readMemberAddRequest
}

export interface MemberAddResponse {
  header: ResponseHeader | undefined
  member: Member | undefined
  members: Member[]
}

function makeMemberAddResponse(partial: Partial<MemberAddResponse> = {}): MemberAddResponse {
  return {
    header: partial.header,
    member: partial.member,
    members: partial.members ?? []
  }
}

export function writeMemberAddResponse(m: MemberAddResponse, w: Writer): void {
  for (let i = m.members.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeMember(m.members[i]!, w)
    w.lengthSince(start)
    w.tag(26)
  }
  if (m.member !== undefined) {
    const start = w.mark()
    writeMember(m.member, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readMemberAddResponse(r: Reader, end: number): MemberAddResponse {
  const m: MemberAddResponse = {
    header: undefined,
    member: undefined,
    members: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.member = readMember(r, to)
        r.leave(to)
        break
      }
      case 26: {
        const to = r.enter()
        m.members.push(readMember(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.MemberAddResponse", [1, 2, 3])
    }
  }
  return m
}

export const MemberAddResponse: Codec<MemberAddResponse> = {
  name: "etcdserverpb.MemberAddResponse",
  create: makeMemberAddResponse,
  encode: writeMemberAddResponse,
  decode: readMemberAddResponse
}

export interface MemberRemoveRequest {
  id: bigint
}

function makeMemberRemoveRequest(partial: Partial<MemberRemoveRequest> = {}): MemberRemoveRequest {
  return {
    id: partial.id ?? 0n
  }
}

export function writeMemberRemoveRequest(m: MemberRemoveRequest, w: Writer): void {
  if (m.id !== 0n) {
    w.uint64(m.id)
    w.tag(8)
  }
}

export function readMemberRemoveRequest(r: Reader, end: number): MemberRemoveRequest {
  const m: MemberRemoveRequest = {
    id: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.id = r.uint64()
        break
      default:
        r.unknown(tag, "etcdserverpb.MemberRemoveRequest", [1])
    }
  }
  return m
}

export const MemberRemoveRequest: Codec<MemberRemoveRequest> = {
  name: "etcdserverpb.MemberRemoveRequest",
  create: makeMemberRemoveRequest,
  encode: writeMemberRemoveRequest,
  decode: readMemberRemoveRequest
}

export interface MemberRemoveResponse {
  header: ResponseHeader | undefined
  members: Member[]
}

function makeMemberRemoveResponse(partial: Partial<MemberRemoveResponse> = {}): MemberRemoveResponse {
  return {
    header: partial.header,
    members: partial.members ?? []
  }
}

export function writeMemberRemoveResponse(m: MemberRemoveResponse, w: Writer): void {
  for (let i = m.members.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeMember(m.members[i]!, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readMemberRemoveResponse(r: Reader, end: number): MemberRemoveResponse {
  const m: MemberRemoveResponse = {
    header: undefined,
    members: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.members.push(readMember(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.MemberRemoveResponse", [1, 2])
    }
  }
  return m
}

export const MemberRemoveResponse: Codec<MemberRemoveResponse> = {
  name: "etcdserverpb.MemberRemoveResponse",
  create: makeMemberRemoveResponse,
  encode: writeMemberRemoveResponse,
  decode: readMemberRemoveResponse
}

export interface MoveLeaderRequest {
  targetID: bigint
}

function makeMoveLeaderRequest(partial: Partial<MoveLeaderRequest> = {}): MoveLeaderRequest {
  return {
    targetID: partial.targetID ?? 0n
  }
}

export function writeMoveLeaderRequest(m: MoveLeaderRequest, w: Writer): void {
  if (m.targetID !== 0n) {
    w.uint64(m.targetID)
    w.tag(8)
  }
}

export function readMoveLeaderRequest(r: Reader, end: number): MoveLeaderRequest {
  const m: MoveLeaderRequest = {
    targetID: 0n
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.targetID = r.uint64()
        break
      default:
        r.unknown(tag, "etcdserverpb.MoveLeaderRequest", [1])
    }
  }
  return m
}

export const MoveLeaderRequest: Codec<MoveLeaderRequest> = {
  name: "etcdserverpb.MoveLeaderRequest",
  create: makeMoveLeaderRequest,
  encode: writeMoveLeaderRequest,
  decode: readMoveLeaderRequest
}

export interface MoveLeaderResponse {
  header: ResponseHeader | undefined
}

function makeMoveLeaderResponse(partial: Partial<MoveLeaderResponse> = {}): MoveLeaderResponse {
  return {
    header: partial.header
  }
}

export function writeMoveLeaderResponse(m: MoveLeaderResponse, w: Writer): void {
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readMoveLeaderResponse(r: Reader, end: number): MoveLeaderResponse {
  const m: MoveLeaderResponse = {
    header: undefined
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.MoveLeaderResponse", [1])
    }
  }
  return m
}

export const MoveLeaderResponse: Codec<MoveLeaderResponse> = {
  name: "etcdserverpb.MoveLeaderResponse",
  create: makeMoveLeaderResponse,
  encode: writeMoveLeaderResponse,
  decode: readMoveLeaderResponse
}

export interface MemberListRequest {
  linearizable: boolean
}

function makeMemberListRequest(partial: Partial<MemberListRequest> = {}): MemberListRequest {
  return {
    linearizable: partial.linearizable ?? false
  }
}

export function writeMemberListRequest(m: MemberListRequest, w: Writer): void {
  if (m.linearizable) {
    w.bool(m.linearizable)
    w.tag(8)
  }
}

export function readMemberListRequest(r: Reader, end: number): MemberListRequest {
  const m: MemberListRequest = {
    linearizable: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.linearizable = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.MemberListRequest", [1])
    }
  }
  return m
}

export const MemberListRequest: Codec<MemberListRequest> = {
  name: "etcdserverpb.MemberListRequest",
  create: makeMemberListRequest,
  encode: writeMemberListRequest,
  decode: readMemberListRequest
}

export interface MemberListResponse {
  header: ResponseHeader | undefined
  members: Member[]
}

function makeMemberListResponse(partial: Partial<MemberListResponse> = {}): MemberListResponse {
  return {
    header: partial.header,
    members: partial.members ?? []
  }
}

export function writeMemberListResponse(m: MemberListResponse, w: Writer): void {
  for (let i = m.members.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeMember(m.members[i]!, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readMemberListResponse(r: Reader, end: number): MemberListResponse {
  const m: MemberListResponse = {
    header: undefined,
    members: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.members.push(readMember(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.MemberListResponse", [1, 2])
    }
  }
  return m
}

export const MemberListResponse: Codec<MemberListResponse> = {
  name: "etcdserverpb.MemberListResponse",
  create: makeMemberListResponse,
  encode: writeMemberListResponse,
  decode: readMemberListResponse
}

export interface AlarmRequest {
  action: AlarmRequest_AlarmAction
  memberID: bigint
  alarm: AlarmType
}

function makeAlarmRequest(partial: Partial<AlarmRequest> = {}): AlarmRequest {
  return {
    action: partial.action ?? 0,
    memberID: partial.memberID ?? 0n,
    alarm: partial.alarm ?? 0
  }
}

export function writeAlarmRequest(m: AlarmRequest, w: Writer): void {
  if (m.alarm !== 0) {
    w.int32(m.alarm)
    w.tag(24)
  }
  if (m.memberID !== 0n) {
    w.uint64(m.memberID)
    w.tag(16)
  }
  if (m.action !== 0) {
    w.int32(m.action)
    w.tag(8)
  }
}

export function readAlarmRequest(r: Reader, end: number): AlarmRequest {
  const m: AlarmRequest = {
    action: 0,
    memberID: 0n,
    alarm: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.action = r.int32()
        break
      case 16:
        m.memberID = r.uint64()
        break
      case 24:
        m.alarm = r.int32()
        break
      default:
        r.unknown(tag, "etcdserverpb.AlarmRequest", [1, 2, 3])
    }
  }
  return m
}

export const AlarmRequest: Codec<AlarmRequest> = {
  name: "etcdserverpb.AlarmRequest",
  create: makeAlarmRequest,
  encode: writeAlarmRequest,
  decode: readAlarmRequest
}

export interface AlarmMember {
  memberID: bigint
  alarm: AlarmType
}

function makeAlarmMember(partial: Partial<AlarmMember> = {}): AlarmMember {
  return {
    memberID: partial.memberID ?? 0n,
    alarm: partial.alarm ?? 0
  }
}

export function writeAlarmMember(m: AlarmMember, w: Writer): void {
  if (m.alarm !== 0) {
    w.int32(m.alarm)
    w.tag(16)
  }
  if (m.memberID !== 0n) {
    w.uint64(m.memberID)
    w.tag(8)
  }
}

export function readAlarmMember(r: Reader, end: number): AlarmMember {
  const m: AlarmMember = {
    memberID: 0n,
    alarm: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 8:
        m.memberID = r.uint64()
        break
      case 16:
        m.alarm = r.int32()
        break
      default:
        r.unknown(tag, "etcdserverpb.AlarmMember", [1, 2])
    }
  }
  return m
}

export const AlarmMember: Codec<AlarmMember> = {
  name: "etcdserverpb.AlarmMember",
  create: makeAlarmMember,
  encode: writeAlarmMember,
  decode: readAlarmMember
}

export interface AlarmResponse {
  header: ResponseHeader | undefined
  alarms: AlarmMember[]
}

function makeAlarmResponse(partial: Partial<AlarmResponse> = {}): AlarmResponse {
  return {
    header: partial.header,
    alarms: partial.alarms ?? []
  }
}

export function writeAlarmResponse(m: AlarmResponse, w: Writer): void {
  for (let i = m.alarms.length - 1; i >= 0; i--) {
    const start = w.mark()
    writeAlarmMember(m.alarms[i]!, w)
    w.lengthSince(start)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readAlarmResponse(r: Reader, end: number): AlarmResponse {
  const m: AlarmResponse = {
    header: undefined,
    alarms: []
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18: {
        const to = r.enter()
        m.alarms.push(readAlarmMember(r, to))
        r.leave(to)
        break
      }
      default:
        r.unknown(tag, "etcdserverpb.AlarmResponse", [1, 2])
    }
  }
  return m
}

export const AlarmResponse: Codec<AlarmResponse> = {
  name: "etcdserverpb.AlarmResponse",
  create: makeAlarmResponse,
  encode: writeAlarmResponse,
  decode: readAlarmResponse
}

export interface StatusRequest {}

function makeStatusRequest(_partial?: Partial<StatusRequest>): StatusRequest {
  return {}
}

export function writeStatusRequest(_m: StatusRequest, _w: Writer): void {}

export function readStatusRequest(r: Reader, end: number): StatusRequest {
  const m: StatusRequest = {}
  while (r.pos < end) {
    const tag = r.tag()
    r.unknown(tag, "etcdserverpb.StatusRequest", [])
  }
  return m
}

export const StatusRequest: Codec<StatusRequest> = {
  name: "etcdserverpb.StatusRequest",
  create: makeStatusRequest,
  encode: writeStatusRequest,
  decode: readStatusRequest
}

export interface StatusResponse {
  header: ResponseHeader | undefined
  version: string
  dbSize: number
  /** A member's id. */
  leader: bigint
  raftIndex: number
  raftTerm: number
  raftAppliedIndex: number
  errors: string[]
  dbSizeInUse: number
  isLearner: boolean
}

function makeStatusResponse(partial: Partial<StatusResponse> = {}): StatusResponse {
  return {
    header: partial.header,
    version: partial.version ?? "",
    dbSize: partial.dbSize ?? 0,
    leader: partial.leader ?? 0n,
    raftIndex: partial.raftIndex ?? 0,
    raftTerm: partial.raftTerm ?? 0,
    raftAppliedIndex: partial.raftAppliedIndex ?? 0,
    errors: partial.errors ?? [],
    dbSizeInUse: partial.dbSizeInUse ?? 0,
    isLearner: partial.isLearner ?? false
  }
}

export function writeStatusResponse(m: StatusResponse, w: Writer): void {
  if (m.isLearner) {
    w.bool(m.isLearner)
    w.tag(80)
  }
  if (m.dbSizeInUse !== 0) {
    w.int53(m.dbSizeInUse)
    w.tag(72)
  }
  for (let i = m.errors.length - 1; i >= 0; i--) {
    w.string(m.errors[i]!)
    w.tag(66)
  }
  if (m.raftAppliedIndex !== 0) {
    w.uint53(m.raftAppliedIndex)
    w.tag(56)
  }
  if (m.raftTerm !== 0) {
    w.uint53(m.raftTerm)
    w.tag(48)
  }
  if (m.raftIndex !== 0) {
    w.uint53(m.raftIndex)
    w.tag(40)
  }
  if (m.leader !== 0n) {
    w.uint64(m.leader)
    w.tag(32)
  }
  if (m.dbSize !== 0) {
    w.int53(m.dbSize)
    w.tag(24)
  }
  if (m.version !== "") {
    w.string(m.version)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readStatusResponse(r: Reader, end: number): StatusResponse {
  const m: StatusResponse = {
    header: undefined,
    version: "",
    dbSize: 0,
    leader: 0n,
    raftIndex: 0,
    raftTerm: 0,
    raftAppliedIndex: 0,
    errors: [],
    dbSizeInUse: 0,
    isLearner: false
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18:
        m.version = r.string()
        break
      case 24:
        m.dbSize = r.int53()
        break
      case 32:
        m.leader = r.uint64()
        break
      case 40:
        m.raftIndex = r.uint53()
        break
      case 48:
        m.raftTerm = r.uint53()
        break
      case 56:
        m.raftAppliedIndex = r.uint53()
        break
      case 66:
        m.errors.push(r.string())
        break
      case 72:
        m.dbSizeInUse = r.int53()
        break
      case 80:
        m.isLearner = r.bool()
        break
      default:
        r.unknown(tag, "etcdserverpb.StatusResponse", [1, 2, 3, 4, 5, 6, 7, 8, 9, 10])
    }
  }
  return m
}

export const StatusResponse: Codec<StatusResponse> = {
  name: "etcdserverpb.StatusResponse",
  create: makeStatusResponse,
  encode: writeStatusResponse,
  decode: readStatusResponse
}

export interface AuthStatusRequest {}

function makeAuthStatusRequest(_partial?: Partial<AuthStatusRequest>): AuthStatusRequest {
  return {}
}

export function writeAuthStatusRequest(_m: AuthStatusRequest, _w: Writer): void {}

export function readAuthStatusRequest(r: Reader, end: number): AuthStatusRequest {
  const m: AuthStatusRequest = {}
  while (r.pos < end) {
    const tag = r.tag()
    r.unknown(tag, "etcdserverpb.AuthStatusRequest", [])
  }
  return m
}

export const AuthStatusRequest: Codec<AuthStatusRequest> = {
  name: "etcdserverpb.AuthStatusRequest",
  create: makeAuthStatusRequest,
  encode: writeAuthStatusRequest,
  decode: readAuthStatusRequest
}

export interface AuthStatusResponse {
  header: ResponseHeader | undefined
  enabled: boolean
  authRevision: number
}

function makeAuthStatusResponse(partial: Partial<AuthStatusResponse> = {}): AuthStatusResponse {
  return {
    header: partial.header,
    enabled: partial.enabled ?? false,
    authRevision: partial.authRevision ?? 0
  }
}

export function writeAuthStatusResponse(m: AuthStatusResponse, w: Writer): void {
  if (m.authRevision !== 0) {
    w.uint53(m.authRevision)
    w.tag(24)
  }
  if (m.enabled) {
    w.bool(m.enabled)
    w.tag(16)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readAuthStatusResponse(r: Reader, end: number): AuthStatusResponse {
  const m: AuthStatusResponse = {
    header: undefined,
    enabled: false,
    authRevision: 0
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 16:
        m.enabled = r.bool()
        break
      case 24:
        m.authRevision = r.uint53()
        break
      default:
        r.unknown(tag, "etcdserverpb.AuthStatusResponse", [1, 2, 3])
    }
  }
  return m
}

export const AuthStatusResponse: Codec<AuthStatusResponse> = {
  name: "etcdserverpb.AuthStatusResponse",
  create: makeAuthStatusResponse,
  encode: writeAuthStatusResponse,
  decode: readAuthStatusResponse
}

export interface AuthenticateRequest {
  name: string
  password: string
}

function makeAuthenticateRequest(partial: Partial<AuthenticateRequest> = {}): AuthenticateRequest {
  return {
    name: partial.name ?? "",
    password: partial.password ?? ""
  }
}

export function writeAuthenticateRequest(m: AuthenticateRequest, w: Writer): void {
  if (m.password !== "") {
    w.string(m.password)
    w.tag(18)
  }
  if (m.name !== "") {
    w.string(m.name)
    w.tag(10)
  }
}

export function readAuthenticateRequest(r: Reader, end: number): AuthenticateRequest {
  const m: AuthenticateRequest = {
    name: "",
    password: ""
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10:
        m.name = r.string()
        break
      case 18:
        m.password = r.string()
        break
      default:
        r.unknown(tag, "etcdserverpb.AuthenticateRequest", [1, 2])
    }
  }
  return m
}

export const AuthenticateRequest: Codec<AuthenticateRequest> = {
  name: "etcdserverpb.AuthenticateRequest",
  create: makeAuthenticateRequest,
  encode: writeAuthenticateRequest,
  decode: readAuthenticateRequest
}

export interface AuthenticateResponse {
  header: ResponseHeader | undefined
  token: string
}

function makeAuthenticateResponse(partial: Partial<AuthenticateResponse> = {}): AuthenticateResponse {
  return {
    header: partial.header,
    token: partial.token ?? ""
  }
}

export function writeAuthenticateResponse(m: AuthenticateResponse, w: Writer): void {
  if (m.token !== "") {
    w.string(m.token)
    w.tag(18)
  }
  if (m.header !== undefined) {
    const start = w.mark()
    writeResponseHeader(m.header, w)
    w.lengthSince(start)
    w.tag(10)
  }
}

export function readAuthenticateResponse(r: Reader, end: number): AuthenticateResponse {
  const m: AuthenticateResponse = {
    header: undefined,
    token: ""
  }
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case 10: {
        const to = r.enter()
        m.header = readResponseHeader(r, to)
        r.leave(to)
        break
      }
      case 18:
        m.token = r.string()
        break
      default:
        r.unknown(tag, "etcdserverpb.AuthenticateResponse", [1, 2])
    }
  }
  return m
}

export const AuthenticateResponse: Codec<AuthenticateResponse> = {
  name: "etcdserverpb.AuthenticateResponse",
  create: makeAuthenticateResponse,
  encode: writeAuthenticateResponse,
  decode: readAuthenticateResponse
}
