/**
 * The interface of every generated message codec, and the functions `encode` and `decode`.
 */
import { Reader } from "./Reader.ts"
import { WireError } from "./WireError.ts"
import { Writer } from "./Writer.ts"

export interface Codec<T> {
  /** Full protobuf name, such as `metapb.Region`. */
  readonly name: string
  /** Creates a message from the given fields, with proto3 defaults for all other fields. */
  create(partial?: Partial<T>): T
  /** Prepends the message to the content of `writer`, which fills its buffer from the end (see Writer). */
  encode(message: T, writer: Writer): void
  /** Reads fields until `end`. Skips unknown fields; if a field appears twice, the last value counts. */
  decode(reader: Reader, end: number): T
}

/** One method of a gRPC service. */
export interface Method<Request, Response> {
  readonly name: string
  /** The HTTP/2 path, such as `/tikvpb.Tikv/RawGet`. */
  readonly path: string
  readonly request: Codec<Request>
  readonly response: Codec<Response>
  readonly requestStream: boolean
  readonly responseStream: boolean
}

export interface Service {
  /** Full protobuf name, such as `tikvpb.Tikv`. */
  readonly name: string
  readonly methods: { readonly [name: string]: Method<object, object> }
}

// Encoding is synchronous and not recursive, so the process needs only one buffer.
const writer = new Writer()

/**
 * Encodes a message into a new array. Throws WireError if a number does not fit its field, or if the message exceeds 1
 * GiB.
 */
export function encode<T>(codec: Codec<T>, message: T): Uint8Array {
  return written(codec, message).finish()
}

/** Like `encode` without a copy: the result is only valid until the next message is encoded. */
export function encodeBorrowed<T>(codec: Codec<T>, message: T): Uint8Array {
  return written(codec, message).since(0)
}

/**
 * Makes a part of the result of `encodeBorrowed` safe to keep. The bytes are copied, except for a very large message,
 * whose buffer is handed over instead.
 */
export function keepBorrowed(bytes: Uint8Array): Uint8Array {
  return writer.givesUp(bytes) ? bytes : new Uint8Array(bytes)
}

function written<T>(codec: Codec<T>, message: T): Writer {
  writer.reset()
  try {
    codec.encode(message, writer)
  } catch (error) {
    throw error instanceof WireError ? error.within(codec.name) : error
  }
  return writer
}

/**
 * Decodes a message. Its byte fields are views into `bytes`. Throws WireError if `bytes` are invalid, or have more than `partsMax`
 * nested messages, strings and byte fields.
 */
export function decode<T>(codec: Codec<T>, bytes: Uint8Array, partsMax?: number): T {
  try {
    return codec.decode(new Reader(bytes, partsMax), bytes.length)
  } catch (error) {
    throw error instanceof WireError ? error.within(codec.name) : error
  }
}
