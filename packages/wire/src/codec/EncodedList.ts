/**
 * A repeated message field that is kept in its encoded form, so that a long list needs no object per element.
 * `encodedLists` in scripts/emit.ts lists these fields. A message can have at most one.
 *
 * The message still exposes the field as an ordinary property, which decodes the list on first access. From then on the
 * decoded array is the field's value, because the caller may modify it. To avoid decoding, call `encodedListOf` before
 * accessing the property.
 */
import { Reader } from "./Reader.ts"

type ReadElement<T> = (reader: Reader, end: number) => T

export class EncodedList<T> {
  /** The elements as they are in the message, each with its tag and its length. They are valid, and must never change. */
  readonly bytes: Uint8Array
  readonly count: number
  readonly fieldNumber: number
  private readonly read: ReadElement<T>

  constructor(bytes: Uint8Array, count: number, fieldNumber: number, read: ReadElement<T>) {
    this.bytes = bytes
    this.count = count
    this.fieldNumber = fieldNumber
    this.read = read
  }

  /** Decodes all elements. Their byte fields are views of `bytes`. */
  decode(): Array<T> {
    const reader = new Reader(this.bytes)
    const elements: Array<T> = []
    while (reader.pos < reader.limit) {
      reader.tag()
      const end = reader.enter()
      elements.push(this.read(reader, end))
      reader.leave(end)
    }
    return elements
  }
}

const kept = Symbol("encodedList")
interface Holder {
  readonly [kept]: { list: EncodedList<unknown> | undefined; elements: Array<unknown> | undefined }
}

const accessors = {
  enumerable: true,
  configurable: true,
  get(this: Holder): Array<unknown> | undefined {
    const state = this[kept]
    state.elements ??= state.list?.decode()
    state.list = undefined
    return state.elements
  },
  set(this: Holder, elements: Array<unknown>): void {
    this[kept].elements = elements
    this[kept].list = undefined
  }
}

/** Makes `list` the value of the field `name`, and returns the same message. */
export const withEncodedList = <Name extends string, T, Message extends Record<Name, Array<T>>>(
  message: Message,
  name: Name,
  list: EncodedList<T>
): Message => {
  Object.defineProperty(message, kept, { value: { list, elements: undefined }, configurable: true })
  return Object.defineProperty(message, name, accessors)
}

/**
 * Returns the encoded form of the message's list. Returns undefined if the list is an ordinary array, for example
 * because the property has been accessed.
 */
export const encodedListOf = (message: object): EncodedList<unknown> | undefined =>
  (message as Partial<Holder>)[kept]?.list

/** Collects the elements of a list while its message is decoded. Protobuf allows other fields between them. */
export class ListParts {
  /** The start and the end of each run of adjacent elements. */
  private readonly bounds: Array<number> = []
  private count = 0

  add(start: number, end: number): void {
    const { bounds } = this
    this.count++
    if (bounds.length > 0 && bounds[bounds.length - 1] === start) bounds[bounds.length - 1] = end
    else bounds.push(start, end)
  }

  /** Builds the list. If its elements are adjacent, it is a view of `input`; otherwise they are copied. */
  finish<T>(input: Uint8Array, fieldNumber: number, read: ReadElement<T>): EncodedList<T> {
    const { bounds, count } = this
    if (bounds.length === 2) return new EncodedList(input.subarray(bounds[0], bounds[1]), count, fieldNumber, read)
    let length = 0
    for (let i = 0; i < bounds.length; i += 2) length += bounds[i + 1]! - bounds[i]!
    const bytes = new Uint8Array(length)
    for (let i = 0, at = 0; i < bounds.length; at += bounds[i + 1]! - bounds[i]!, i += 2)
      bytes.set(input.subarray(bounds[i], bounds[i + 1]), at)
    return new EncodedList(bytes, count, fieldNumber, read)
  }
}
