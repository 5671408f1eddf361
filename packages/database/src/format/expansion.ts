/**
 * Detects a small value that repeats a shared part so often that it would expand to terabytes. A schema would visit
 * every occurrence, so such a value must be rejected before its schema runs. The Copier cannot make this check, because
 * the input of a schema need not be storable.
 */
import { sharedBytesMin, untrackedBytesMax, valueLimits } from "./Copier.ts"

/**
 * True if the repetitions of shared parts alone exceed the size limit of a value. Returns false for a cycle, which the
 * Copier reports. If `fields` is given, only these top-level fields are examined.
 */
export const expandsBeyond = (value: unknown, fields: ReadonlySet<string> | null = null): boolean => {
  if (typeof value !== "object" || value === null) return false
  const expansion = new Expansion(fields)
  expansion.visit(value)
  return !expansion.hasCycle && expansion.repeatedBytes > valueLimits.bytesMax
}

class Expansion {
  repeatedBytes = 0
  hasCycle = false
  private readonly parents: Array<object> = []
  /** A lower bound on the encoded size so far. */
  private bytes = 0
  private sizes: Map<object, number> | undefined
  /** The top-level fields to visit, or null for all. */
  private readonly fields: ReadonlySet<string> | null

  constructor(fields: ReadonlySet<string> | null) {
    this.fields = fields
  }

  visit(value: unknown): void {
    this.bytes += typeof value === "string" ? 1 + value.length : 1
    if (typeof value !== "object" || value === null || this.hasCycle) return
    const known = this.sizes?.get(value)
    if (known !== undefined) {
      this.repeatedBytes += known
      // Cap the amount, so that `bytes` stays far below 2^53, where small additions would be lost.
      this.bytes += Math.min(known, 2 ** 30)
      return
    }
    if (this.parents.length > valueLimits.depthMax) {
      this.hasCycle = new Set(this.parents).size < this.parents.length
      return
    }
    const before = this.bytes
    this.parents.push(value)
    this.visitParts(value)
    this.parents.pop()
    if (this.bytes < untrackedBytesMax || this.bytes - before < sharedBytesMin) return
    this.sizes ??= new Map()
    this.sizes.set(value, this.bytes - before)
  }

  private visitParts(value: object): void {
    if (Array.isArray(value) || value instanceof Set || value instanceof Map) {
      // Unlike an iterator, `forEach` leaves out the holes of an array.
      value.forEach((part: unknown, key: unknown) => {
        if (value instanceof Map) this.visit(key)
        this.visit(part)
      })
    } else if (!ArrayBuffer.isView(value)) {
      const fields = this.parents.length === 1 ? this.fields : null
      for (const name of Object.keys(value)) {
        // Getters are not called: they may have effects, and the schema may not want them.
        if (fields === null || fields.has(name)) this.visit(Object.getOwnPropertyDescriptor(value, name)?.value)
      }
    }
  }
}
