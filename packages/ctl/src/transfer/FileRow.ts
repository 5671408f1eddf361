/** What the readers of JSON Lines and CSV give to an import. */

import type { AnyCollection } from "@reefkv/database/internal/rows"
import type { KeyPart } from "@reefkv/format"
import type { DateOrder } from "./options.ts"

/** The file or a flag is wrong. The message is a sentence for the user. `fileLine` is undefined if no line is to blame. */
export class BadInput extends Error {
  readonly fileLine: number | undefined
  /** The order that fits a date which contradicts `--date-order`. Earlier dates may then have been misread. */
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
  /** Only an exported row has a version. Its value is a schema's output; any other value is new input. */
  readonly version: number | undefined
  /** The collection from which the row was exported, if the file names it. */
  readonly source?: string
  /** The stored shape of that collection, in the first row of an export. */
  readonly shape?: unknown
  /** The highest serial id that the collection has had. */
  readonly lastId?: unknown
  /** See convertedParts.ts. */
  readonly digests?: unknown
  /** Undefined if the file does not tell; see rowDigest.ts. */
  readonly isEdited?: boolean
}

export interface Entry {
  /** The line on which the row begins, from 1. */
  readonly line: number
  readonly chars: number
  /** Throws if the row is wrong. A row that is skipped is not read. */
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

/** Returns the types of the key's parts. */
export const checkKeyFields = ({ keyTypes, name }: Destination, fields: ReadonlyArray<string>) => {
  if (keyTypes === undefined) throw missingCollection(name)
  if (fields.length === keyTypes.length) return keyTypes
  throw new BadInput(`--key-fields must name one field for each part of the key [${keyTypes.join(", ")}]`)
}
