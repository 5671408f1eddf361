/**
 * Keeps the short keys and values of a large transaction in shared blocks. In V8 each array of bytes takes about 200
 * bytes besides its content, so a short row would need several times its size.
 */
import type { Mutation } from "./Mutation.ts"

const blockBytes = 64 * 1024
/** A longer key and value keep their own arrays, whose overhead matters less. */
const packedBytesMax = 1_024

/** `key` and `value` are getters that return new views, so a copy by spreading would lack them. */
class PackedMutation implements Mutation {
  readonly op: Mutation["op"]
  readonly isLocked: boolean
  private readonly block: Uint8Array
  private readonly keyStart: number
  private readonly valueStart: number
  private readonly end: number

  constructor({ isLocked, key, op, value }: Mutation, block: Uint8Array, start: number) {
    this.op = op
    this.isLocked = isLocked
    this.block = block
    this.keyStart = start
    this.valueStart = start + key.length
    this.end = this.valueStart + (value?.length ?? 0)
    block.set(key, start)
    if (value !== undefined) block.set(value, this.valueStart)
  }

  get key(): Uint8Array {
    return this.block.subarray(this.keyStart, this.valueStart)
  }
  get value(): Uint8Array | undefined {
    return this.op === "delete" ? undefined : this.block.subarray(this.valueStart, this.end)
  }
}

export class PackedMutations {
  private block = new Uint8Array(blockBytes)
  private used = 0

  /** Returns a copy, or undefined if the mutation is too long. Its place in the block is never used again. */
  pack(mutation: Mutation): Mutation | undefined {
    const bytes = mutation.key.length + (mutation.value?.length ?? 0)
    if (bytes > packedBytesMax) return undefined
    if (this.used + bytes > blockBytes) {
      this.block = new Uint8Array(blockBytes)
      this.used = 0
    }
    this.used += bytes
    return new PackedMutation(mutation, this.block, this.used - bytes)
  }
}
