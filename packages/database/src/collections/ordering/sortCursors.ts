/** The cursors of sorted lists. Their sort key is a tuple: the type and the value of each term, and then the row's packed key. */

import { equalBytes, isBytes } from "@reefkv/wire"
import { type KeyPart, packKey, unpackKey } from "../../format/key.ts"
import { join, rowsOf } from "../../format/layout.ts"
import type { AnyCollection } from "../definitions/Collection.ts"
import type { Scope } from "../keys/cursors.ts"
import { isKeyOf } from "../keys/rowKeys.ts"
import type { Position } from "./FirstRows.ts"
import { type Part, partOf, rankOf, ranks } from "./order.ts"
import type { Term } from "./terms.ts"

/**
 * Returns the scope to which the cursors of a sorted list are bound. A sort function is identified only by its position
 * and direction, because its source text can change with each build of the program.
 */
export const sortedScope = (collection: string, { kind, starts }: Scope, terms: ReadonlyArray<Term>): Scope => {
  const described = terms.map(({ ignoreCase, on, reverse }) => [
    typeof on === "string" ? on : null,
    reverse,
    ...(ignoreCase === true ? ["ignoreCase"] : [])
  ])
  const sort = new TextEncoder().encode(JSON.stringify([collection, kind, described]))
  return { kind: "sorted", starts: [sort, ...starts], reverse: false }
}

export const packPosition = (collection: string, { key, parts }: Position): Uint8Array =>
  packKey([...parts.flatMap((part) => [rankOf(part), part ?? 0]), key.subarray(rowsOf(collection).length)])

/**
 * Decodes a position. Returns undefined if the bytes are not a valid result of `packPosition` for this number of terms.
 */
export const unpackPosition = (definition: AnyCollection, terms: number, bytes: Uint8Array): Position | undefined => {
  const parts: Array<Part> = []
  let packed: KeyPart | undefined
  try {
    const items = unpackKey(bytes, [])
    for (let i = 0; i < terms; i++) {
      const [rank, item] = [items[2 * i], items[2 * i + 1]]
      // Restore the bigint type, because the tuple decoder returns a small bigint as a number.
      const part = partOf(rank === ranks.null ? null : rank === ranks.bigint ? BigInt(item as number) : item)
      if (part === undefined) return undefined
      parts.push(part)
    }
    packed = items[2 * terms]
  } catch {
    // The bytes are not a valid tuple, or its parts have the wrong types.
    return undefined
  }
  if (!isBytes(packed) || !isKeyOf(definition, packed)) return undefined
  const position = { parts, key: join(rowsOf(definition.name), packed) }
  return equalBytes(packPosition(definition.name, position), bytes) ? position : undefined
}
