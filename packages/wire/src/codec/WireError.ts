/**
 * The only error of this package: invalid bytes or keys, or a number that does not fit its field.
 *
 * Decoders return a value or throw a WireError for every input. Effect code can match the error by `_tag`, although this
 * package does not depend on Effect.
 */

/** The cause, for code that handles causes differently. `message` is for logs and operators. */
export type WireErrorReason =
  | "truncated"
  | "overlong-varint"
  | "wrong-wire-type"
  | "invalid-tag"
  | "unsafe-integer"
  | "invalid-utf8"
  | "too-deep"
  | "too-large"
  | "length-mismatch"
  | "out-of-range"
  | "malformed-key"
  | "checksum-mismatch"

export class WireError extends Error {
  readonly _tag = "WireError"
  override readonly name = "WireError"
  readonly reason: WireErrorReason
  /** Full protobuf name of the message (`metapb.Region`) or name of the key form; empty if unknown. */
  readonly subject: string
  /** Byte offset of the problem in the input; -1 when encoding. */
  readonly offset: number
  readonly detail: string

  constructor(reason: WireErrorReason, detail: string, offset: number, subject = "") {
    const at = offset < 0 ? "" : ` at byte ${offset}`
    super(subject === "" ? `${detail}${at}` : `${subject}: ${detail}${at}`)
    this.reason = reason
    this.subject = subject
    this.offset = offset
    this.detail = detail
  }

  /** Returns this error with `subject` set, unless a nested message has already set it. */
  within(subject: string): WireError {
    return this.subject === "" ? new WireError(this.reason, this.detail, this.offset, subject) : this
  }
}
