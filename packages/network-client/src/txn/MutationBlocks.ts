/**
 * The bytes of a transaction's mutations. Each mutation is copied once, into a block:
 *
 *   prefix of the keyspace · key · value
 *
 * The prefix and the key together are the key of a request, so a prewrite consists of views of the blocks. A store in the same
 * process reads them in place. In V8 each array of bytes takes 100 to 200 bytes besides its content, so a large transaction keeps
 * only offsets, and makes the views when they are needed.
 */
import { EMPTY, type KeyCodec } from "@reefkv/wire"
import { slabCopy } from "@reefkv/wire/internal"
import { own } from "../contract/Bytes.ts"
import type { Mutation } from "./Mutation.ts"

/**
 * So many keys of a transaction go into blocks that all transactions share, so a small one allocates no block. Later keys get blocks
 * of their own, because a shared block stays in memory for as long as any of its mutations.
 */
export const sharedKeysMax = 1_024
const sharedBlockBytes = 16 * 1024
const ownBlockBytes = 64 * 1024
/** If a mutation is longer, its value is an array of its own, whose overhead matters less. */
const recordBytesMax = 1_024
/** `owned` in `@reefkv/engine` recognizes a view by its offset, so no record of a block begins at 0. */
const firstOffset = 8

class Blocks {
  block: Uint8Array = EMPTY
  private used = 0
  private readonly blockBytes: number

  constructor(blockBytes: number) {
    this.blockBytes = blockBytes
  }

  /** Returns an offset in `block`, which may be a new one. No place is used twice. */
  reserve(bytes: number): number {
    if (this.used + bytes > this.block.length) {
      this.block = new Uint8Array(this.blockBytes)
      this.used = firstOffset
    }
    this.used += bytes
    return this.used - bytes
  }
}

const shared = new Blocks(sharedBlockBytes)

/** `key` and `value` are getters, so a copy by spreading would lack them. */
export class BufferedMutation implements Mutation {
  readonly op: Mutation["op"]
  readonly isLocked: boolean
  private readonly block: Uint8Array
  private readonly start: number
  private readonly keyStart: number
  private readonly keyEnd: number
  /** The end of the value in the block, or the value itself if it is not there. */
  private readonly content: number | Uint8Array
  /** A small commit reads each key many times. */
  private readonly keyView: Uint8Array | undefined

  constructor(
    op: Mutation["op"],
    isLocked: boolean,
    block: Uint8Array,
    start: number,
    keyStart: number,
    keyEnd: number,
    content: number | Uint8Array,
    keepsView: boolean
  ) {
    this.op = op
    this.isLocked = isLocked
    this.block = block
    this.start = start
    this.keyStart = keyStart
    this.keyEnd = keyEnd
    this.content = content
    this.keyView = keepsView ? block.subarray(keyStart, keyEnd) : undefined
  }

  get key(): Uint8Array {
    return this.keyView ?? this.block.subarray(this.keyStart, this.keyEnd)
  }
  requestKey(prefixBytes: number): Uint8Array | undefined {
    if (this.keyStart - this.start !== prefixBytes) return undefined
    return this.start === this.keyStart ? this.key : this.block.subarray(this.start, this.keyEnd)
  }
  get value(): Uint8Array | undefined {
    const { content } = this
    if (this.op === "delete") return undefined
    return typeof content === "number" ? this.block.subarray(this.keyEnd, content) : content
  }
  get size(): number {
    const { content, keyEnd, keyStart } = this
    return (typeof content === "number" ? content : keyEnd + content.length) - keyStart
  }

  /** The next mutation of the same key. It takes no room in a block, or a loop that changes one key would fill block after block. */
  replacedBy(op: Mutation["op"], value: Uint8Array): BufferedMutation {
    const { block, isLocked, keyEnd, keyStart, start } = this
    const isSmall = this.keyView !== undefined
    return new BufferedMutation(
      op,
      isLocked,
      block,
      start,
      keyStart,
      keyEnd,
      isSmall ? slabCopy(value) : own(value),
      isSmall
    )
  }
}

export class MutationBlocks {
  private readonly prefix: Uint8Array
  private count = 0
  private blocks = shared

  /** Without a codec, requests have the keys unchanged. */
  constructor(codec: KeyCodec | undefined) {
    this.prefix = codec === undefined ? EMPTY : codec.encodeKey(EMPTY)
  }

  /** Copies the first mutation of a key. */
  add(op: Mutation["op"], isLocked: boolean, key: Uint8Array, value: Uint8Array): BufferedMutation {
    if (this.count++ === sharedKeysMax) this.blocks = new Blocks(ownBlockBytes)
    const { blocks, prefix } = this
    const keyBytes = prefix.length + key.length
    const isShort = keyBytes + value.length <= recordBytesMax
    const hasLongKey = keyBytes > recordBytesMax
    const start = hasLongKey ? 0 : blocks.reserve(isShort ? keyBytes + value.length : keyBytes)
    const block = hasLongKey ? new Uint8Array(keyBytes) : blocks.block
    const keyEnd = start + keyBytes
    for (let i = 0; i < prefix.length; i++) block[start + i] = prefix[i] as number
    block.set(key, start + prefix.length)
    if (isShort && value.length > 0) block.set(value, keyEnd)
    const content = isShort ? keyEnd + value.length : own(value)
    return new BufferedMutation(op, isLocked, block, start, start + prefix.length, keyEnd, content, blocks === shared)
  }
}
