/**
 * A region's command ⇄ the data of a log entry, a `raft_cmdpb.RaftCmdRequest`.
 *
 * The header names the peer that proposed the entry, and the region epoch and term at that time. The epoch is checked again
 * when the entry is applied. A data entry holds puts, deletes and range deletes; an admin entry holds one admin command. A
 * conf change is an entry of another kind with the command inside: see confChangeCodec.ts. Raft's own entries have no
 * command: the first entry of a new leader, and leave-joint.
 *
 * `encodeWrite` is the store's hottest encoder. It writes field by field, last field first, and builds no message object. A
 * test compares its bytes with those of the generated codec. Decoded keys and values are views into the entry.
 */

import { encode, metapb, Reader, raft_cmdpb, WireError, Writer } from "@reefkv/wire"
import { Data } from "effect"
import { type DataFamily, dualFamilies } from "../contract/DataFamily.ts"
import type { SafePoint } from "../contract/RegionObserver.ts"
import type { WriteCommand } from "../contract/Router.ts"
import { type AdminCommand, adminCommandOf, adminRequestOf } from "./adminCodec.ts"
import { decodeSafePoints, encodeSafePoints } from "./safePointCodec.ts"

export type { AdminCommand, SplitPiece } from "./adminCodec.ts"

/** The peer that proposed the entry, with its region epoch and term at that time. */
export interface CommandHeader {
  readonly regionId: number
  readonly peer: metapb.Peer | undefined
  readonly epoch: metapb.RegionEpoch
  readonly term: number
}

export type Command =
  | { readonly type: "write"; readonly header: CommandHeader; readonly commands: ReadonlyArray<WriteCommand> }
  | { readonly type: "admin"; readonly header: CommandHeader; readonly admin: AdminCommand }
  /** An entry that Raft itself proposed. See `encodeFirstEntry` for `runId`. */
  | { readonly type: "empty"; readonly runId?: number }

/**
 * A committed entry cannot be decoded: it is corrupt, or a newer version wrote it. The peer must halt. If it skipped the entry,
 * its data would differ from the other replicas'.
 */
export class CommandError extends Data.TaggedError("CommandError")<{
  readonly message: string
  readonly cause?: unknown
}> {}

const emptyCommand: Command = { type: "empty" }
const { CmdType } = raft_cmdpb

// ---- writing

// Encoding is synchronous and never re-entered, so one buffer serves the process.
const writer = new Writer()

/** A data entry. Throws WireError only for ids outside the safe range. */
export const encodeWrite = (header: CommandHeader, commands: ReadonlyArray<WriteCommand>): Uint8Array => {
  const w = writer
  w.reset()
  let safePoints: ReadonlyArray<SafePoint> | undefined
  for (let i = commands.length - 1; i >= 0; i--) {
    const command = commands[i]!
    if (command.type === "delete" && command.safePoints !== undefined) {
      safePoints = [...command.safePoints, ...(safePoints ?? [])]
    }
    const start = w.mark()
    writeCommand(command, w)
    w.lengthSince(start)
    w.tag(requestsTag)
  }
  const start = w.mark()
  if (safePoints !== undefined) writeBytes(encodeSafePoints(safePoints), flagDataTag, w)
  writeHeader(header, w)
  w.lengthSince(start)
  w.tag(headerTag)
  return w.finish()
}

/** Upper bound of the bytes that a command adds to an entry, to check the entry's limit before it is encoded. */
export const commandBytes = (command: WriteCommand): number => {
  switch (command.type) {
    case "put":
      return command.key.length + command.value.length + commandOverheadBytes
    case "delete":
      return command.key.length + commandOverheadBytes
    case "deleteRange":
      return command.start.length + command.end.length + commandOverheadBytes
  }
}
/** Tags and lengths around one command: 2 × (tag, 5-byte length), cmd_type, cf name, key and value tags and lengths. */
const commandOverheadBytes = 40

// Tags: field number << 3 | 2 (length-delimited) or | 0 (varint). A test compares the bytes with the generated codec's.
const headerTag = (1 << 3) | 2
const requestsTag = (2 << 3) | 2
const cmdTypeTag = 1 << 3
const putTag = (4 << 3) | 2
const deleteTag = (5 << 3) | 2
const deleteRangeTag = (8 << 3) | 2
const firstBytesTag = (1 << 3) | 2
const secondBytesTag = (2 << 3) | 2
const thirdBytesTag = (3 << 3) | 2

const writeCommand = (command: WriteCommand, w: Writer): void => {
  const start = w.mark()
  switch (command.type) {
    case "put":
      writeBytes(command.value, thirdBytesTag, w)
      writeBytes(command.key, secondBytesTag, w)
      w.string(command.cf)
      w.tag(firstBytesTag)
      w.lengthSince(start)
      w.tag(putTag)
      w.int32(CmdType.Put)
      break
    case "delete":
      writeBytes(command.key, secondBytesTag, w)
      w.string(command.cf)
      w.tag(firstBytesTag)
      w.lengthSince(start)
      w.tag(deleteTag)
      w.int32(CmdType.Delete)
      break
    case "deleteRange":
      writeBytes(command.end, thirdBytesTag, w)
      writeBytes(command.start, secondBytesTag, w)
      w.string(command.cf)
      w.tag(firstBytesTag)
      w.lengthSince(start)
      w.tag(deleteRangeTag)
      w.int32(CmdType.DeleteRange)
  }
  w.tag(cmdTypeTag)
}

const writeBytes = (bytes: Uint8Array, tag: number, w: Writer): void => {
  if (bytes.length === 0) return
  w.bytes(bytes)
  w.tag(tag)
}

const regionIdTag = 1 << 3
const peerTag = (2 << 3) | 2
const regionEpochTag = (5 << 3) | 2
const termTag = 6 << 3
const flagDataTag = (11 << 3) | 2

const writeHeader = (header: CommandHeader, w: Writer): void => {
  if (header.term !== 0) {
    w.uint53(header.term)
    w.tag(termTag)
  }
  const epoch = w.mark()
  metapb.writeRegionEpoch(header.epoch, w)
  w.lengthSince(epoch)
  w.tag(regionEpochTag)
  if (header.peer !== undefined) {
    const peer = w.mark()
    metapb.writePeer(header.peer, w)
    w.lengthSince(peer)
    w.tag(peerTag)
  }
  if (header.regionId !== 0) {
    w.uint53(header.regionId)
    w.tag(regionIdTag)
  }
}

/** An admin entry. For `changePeers` it is the context of a conf change: see confChangeCodec.ts. */
export const encodeAdmin = (header: CommandHeader, admin: AdminCommand): Uint8Array =>
  encode(
    raft_cmdpb.RaftCmdRequest,
    raft_cmdpb.RaftCmdRequest.create({
      header: raft_cmdpb.RaftRequestHeader.create({
        regionId: header.regionId,
        peer: header.peer,
        regionEpoch: header.epoch,
        term: header.term
      }),
      adminRequest: adminRequestOf(admin)
    })
  )

const runIdBytes = 8

/**
 * The first entry of a leader, with the random id of its process as the header's `uuid`. Releases up to 0.10 replicate
 * the entry, and skip it as a write for version 0 without commands. They would drop an entry's `context`.
 */
export const encodeFirstEntry = (runId: number): Uint8Array => {
  const uuid = new Uint8Array(runIdBytes)
  new DataView(uuid.buffer).setFloat64(0, runId)
  const header = raft_cmdpb.RaftRequestHeader.create({ uuid, regionEpoch: { confVer: 0, version: 0 } })
  return encode(raft_cmdpb.RaftCmdRequest, raft_cmdpb.RaftCmdRequest.create({ header }))
}

// ---- reading

/** The command in a normal entry's data, or in a conf change's context. Throws CommandError. */
export const decodeCommand = (data: Uint8Array): Command => {
  if (data.length === 0) return emptyCommand
  let cmd: RawCommand
  try {
    cmd = readCommand(new Reader(data))
  } catch (cause) {
    throw new CommandError({ message: "the entry is not a raft_cmdpb.RaftCmdRequest", cause })
  }
  if (cmd.header?.regionEpoch === undefined) throw unknown("header or region epoch is missing")
  const header: CommandHeader = {
    regionId: cmd.header.regionId,
    peer: cmd.header.peer,
    epoch: cmd.header.regionEpoch,
    term: cmd.header.term
  }
  if (cmd.admin !== undefined) {
    if (cmd.commands.length > 0) throw unknown("data and admin commands in one entry")
    const admin = adminCommandOf(cmd.admin)
    if (admin === undefined) throw unknown(`unknown admin command ${cmd.admin.cmdType}, or one without a body`)
    return { type: "admin", header, admin }
  }
  const { uuid } = cmd.header
  if (cmd.commands.length === 0 && uuid.length === runIdBytes) {
    return { type: "empty", runId: new DataView(uuid.buffer, uuid.byteOffset).getFloat64(0) }
  }
  if (cmd.header.flagData.length > 0) addSafePoints(cmd.commands, decodeSafePoints(cmd.header.flagData))
  return { type: "write", header, commands: cmd.commands }
}

/**
 * Attaches the safe points from the entry's header to the first delete. The header does not say which delete each safe
 * point came from, and that does not matter, because an entry is applied atomically.
 */
const addSafePoints = (commands: Array<WriteCommand>, safePoints: ReadonlyArray<SafePoint>): void => {
  const at = commands.findIndex(({ type }) => type === "delete")
  const first = commands[at]
  if (first?.type === "delete") commands[at] = { ...first, safePoints }
}

interface RawCommand {
  header: raft_cmdpb.RaftRequestHeader | undefined
  readonly commands: Array<WriteCommand>
  admin: raft_cmdpb.AdminRequest | undefined
}

const adminTag = (3 << 3) | 2

const readCommand = (r: Reader): RawCommand => {
  const cmd: RawCommand = { header: undefined, commands: [], admin: undefined }
  while (r.pos < r.limit) {
    const tag = r.tag()
    switch (tag) {
      case headerTag: {
        const to = r.enter()
        cmd.header = raft_cmdpb.readRaftRequestHeader(r, to)
        r.leave(to)
        break
      }
      case requestsTag: {
        const to = r.enter()
        cmd.commands.push(readWrite(r, to))
        r.leave(to)
        break
      }
      case adminTag: {
        const to = r.enter()
        cmd.admin = raft_cmdpb.readAdminRequest(r, to)
        r.leave(to)
        break
      }
      default:
        // An unknown field may be a newer version's command. Skipping it would make this replica's data differ.
        throw new WireError("invalid-tag", `unknown tag ${tag} in a command of the log`, r.pos)
    }
  }
  return cmd
}

/** One Put, Delete or DeleteRange. */
const readWrite = (r: Reader, end: number): WriteCommand => {
  let command: WriteCommand | undefined
  let type = 0
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case cmdTypeTag:
        type = r.int32()
        break
      case putTag: {
        const to = r.enter()
        readParts(r, to)
        command = { type: "put", cf: dataFamily(partCf), key: partKey, value: partValue }
        r.leave(to)
        break
      }
      case deleteTag: {
        const to = r.enter()
        readParts(r, to)
        command = { type: "delete", cf: dataFamily(partCf), key: partKey }
        r.leave(to)
        break
      }
      case deleteRangeTag: {
        const to = r.enter()
        readParts(r, to)
        command = { type: "deleteRange", cf: dataFamily(partCf), start: partKey, end: partValue }
        r.leave(to)
        break
      }
      default:
        throw new WireError("invalid-tag", `unknown write command with tag ${tag}`, r.pos)
    }
  }
  if (command === undefined || typeNumbers[command.type] !== type) {
    throw new WireError("malformed-key", `cmd_type ${type} does not match the command's body`, r.pos)
  }
  return command
}

const typeNumbers = { put: CmdType.Put, delete: CmdType.Delete, deleteRange: CmdType.DeleteRange } as const

const empty = new Uint8Array(0)
let partCf = ""
let partKey: Uint8Array = empty
let partValue: Uint8Array = empty

/**
 * Put, Delete and DeleteRange have the same fields: 1 column family, 2 key or start key, 3 value or end key. The result is in
 * `partCf`, `partKey` and `partValue`, so that no object is made per command.
 */
const readParts = (r: Reader, end: number): void => {
  partCf = ""
  partKey = empty
  partValue = empty
  while (r.pos < end) {
    const tag = r.tag()
    switch (tag) {
      case firstBytesTag:
        partCf = readFamilyName(r)
        break
      case secondBytesTag:
        partKey = r.bytes()
        break
      case thirdBytesTag:
        partValue = r.bytes()
        break
      default:
        throw new WireError("invalid-tag", `unknown tag ${tag} in a write command`, r.pos)
    }
  }
}

const familyNames = dualFamilies.map((name) => ({
  name,
  bytes: new TextEncoder().encode(name)
}))
/**
 * Reads the name of a column family. Known names are matched byte by byte in the buffer, because decoding UTF-8 for
 * each key would cost more than all other decoding.
 */
const readFamilyName = (r: Reader): string => {
  const { buffer, pos } = r
  const length = buffer[pos]!
  for (const { bytes, name } of familyNames) {
    if (bytes.length !== length || pos + length >= r.limit) continue
    let i = 0
    while (i < length && buffer[pos + 1 + i] === bytes[i]) i++
    if (i < length) continue
    r.pos = pos + 1 + length
    return name
  }
  return r.string()
}
const dataFamily = (name: string): DataFamily => {
  for (const family of dualFamilies) if (family === name) return family
  throw new WireError("malformed-key", `"${name}" is not a data column family`, -1)
}

const unknown = (message: string): CommandError => new CommandError({ message })
