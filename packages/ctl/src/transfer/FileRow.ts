/** The types and errors that the readers of JSON and CSV pass to an import. */

import type { AnyCollection, KeyPart } from "@reefkv/database"
import type { DateOrder } from "./options.ts"

/**
 * An error in the file or in a flag. The message is a sentence for the user. `fileLine` is undefined if the error is
 * not tied to a line.
 */
export class BadInput extends Error {
  readonly fileLine: number | undefined
  /**
   * Set if a date contradicts `--date-order` but is valid in this other order. Earlier dates may then have been
   * misread.
   */
  readonly otherDateOrder: DateOrder | undefined

  constructor(message: string, fileLine?: number, otherDateOrder?: DateOrder) {
    super(message)
    this.fileLine = fileLine
    this.otherDateOrder = otherDateOrder
  }
}

export interface FileRow {
  /** Undefined if the definition takes the key from the value. */
  readonly key: ReadonlyArray<KeyPart> | undefined
  readonly value: unknown
  /** Infinity if the row does not expire. */
  readonly expiresMs: number
  /**
   * Only exported rows have a version. The value of such a row is already the schema's output; the value of any other
   * row is new input.
   */
  readonly version: number | undefined
  /** The collection from which the row was exported, if the file names it. */
  readonly source?: string
  /** The stored shape of the source collection. Only the first row of an export has it. */
  readonly shape?: unknown
  /** The highest serial id that the source collection has used. */
  readonly lastId?: unknown
  /** The digests of fields, which reveal edits made after the export. See convertedParts.ts. */
  readonly digests?: unknown
  /** Whether the row was edited after the export. Undefined if the file has no digest for the row; see rowDigest.ts. */
  readonly isEdited?: boolean
  /** True for the only entry in the export of an empty collection. It carries `lastId` and `shape`, and is not stored. */
  readonly isPlaceholder?: boolean
}

export const placeholder: FileRow = {
  key: undefined,
  value: undefined,
  expiresMs: Number.POSITIVE_INFINITY,
  version: undefined,
  isPlaceholder: true
}

/** The limit on the text of a row in CSV or in a JSON array. It leaves room for the escapes and tags of a large value. */
export const rowTextMax = 64 * 2 ** 20

export interface Entry {
  /** The line on which the row begins, or its number in a JSON array. Both count from 1. */
  readonly line: number
  readonly chars: number
  /** Parses the row, and throws if it is invalid. Parsing is lazy so that skipped rows need not be parsed. */
  read(): FileRow
}

/** The collection into which a file is read. */
export interface Destination {
  readonly name: string
  readonly definition: AnyCollection | undefined
  /** Undefined if there is neither a stored collection nor a definition. */
  readonly keyTypes: ReadonlyArray<string> | undefined
}

export const missingCollection = (name: string): BadInput =>
  new BadInput(
    `there is no collection ${JSON.stringify(name)}, and the file does not describe one. Add --definition with the module that exports it`
  )

export const missingKey = (): BadInput =>
  new BadInput(
    "the key of the rows is not known. Name its fields with --key-fields, or give a --definition that has keyFields"
  )

/** Checks that `--key-fields` names one field for each part of the key. Returns the types of the parts. */
export const checkKeyFields = ({ keyTypes, name }: Destination, fields: ReadonlyArray<string>) => {
  if (keyTypes === undefined) throw missingCollection(name)
  if (fields.length === keyTypes.length) return keyTypes
  throw new BadInput(`--key-fields must name one field for each part of the key [${keyTypes.join(", ")}]`)
}
