/**
 * The bytes of a transaction's mutations. Each mutation is copied once, into a block:
 *
 *   prefix of the keyspace · key · value
 *
 * The prefix and the key together are the key of a request, so a prewrite consists of views of the blocks. A store in the same
 * process reads them in place. In V8 each array of bytes takes 100 to 200 bytes besides its content, so a large transaction keeps
 * only offsets, and makes the views when they are needed.
 */
import { EMPTY, type KeyCodec, slabCopy } from "@reefkv/wire"
import { own } from "../../contract/Bytes.ts"
import type { Mutation } from "./Mutation.ts"

/**
 * The number of keys of a transaction that go into blocks shared by all transactions, so that a small transaction
 * allocates no block. Later keys go into the transaction's own blocks, because a shared block stays in memory for as
 * long as any of its mutations.
 */
export const sharedKeysMax = 1_024
const sharedBlockBytes = 16 * 1024
const ownBlockBytes = 64 * 1024
/**
 * The largest mutation that is stored entirely in a block. The value of a larger mutation gets its own array, whose
 * overhead matters less.
 */
const recordBytesMax = 1_024
/**
 * The offset of a block's first record. It is not 0, because `owned` in `@reefkv/engine` recognizes a view by its
 * nonzero offset.
 */
const firstOffset = 8

class Blocks {
  block: Uint8Array = EMPTY
  private used = 0
  private readonly blockBytes: number

  constructor(blockBytes: number) {
    this.blockBytes = blockBytes
  }

  /**
   * Reserves bytes in `block`, after replacing the block if it is full, and returns their offset. Space is never
   * reused.
   */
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

/**
 * A mutation whose bytes are in a block. `key` and `value` are getters, so a copy made with the spread operator would
 * lack them.
 */
export class BufferedMutation implements Mutation {
  readonly op: Mutation["op"]
  readonly isLocked: boolean
  private readonly block: Uint8Array
  private readonly start: number
  private readonly keyStart: number
  private readonly keyEnd: number
  /** The offset in the block at which the value ends, or the value itself if it is stored outside the block. */
  private readonly content: number | Uint8Array
  /** A cached view of the key. Only small transactions keep it, because their commit reads each key many times. */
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

  /**
   * Returns a new mutation of the same key. The new value is stored outside the blocks, because a loop that keeps
   * changing one key would otherwise fill block after block.
   */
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

  /** `codec` supplies the keyspace prefix. Without a codec, keys get no prefix. */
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
