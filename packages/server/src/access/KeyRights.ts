/**
 * The keys that a client may read and write. A grant names keys as users write them. With API V2, each granted key
 * belongs to the grant's keyspace, and covers both the raw and the transactional key, which have different prefixes in
 * requests.
 */
import {
  type ApiVersion,
  equalBytes,
  type KeyRange,
  keyspaceEnd,
  keyText,
  makeKeyCodec,
  PERMISSION_DENIED,
  parseKeyRangeText,
  splitKeyspace
} from "@reefkv/wire"
import type { Grant } from "./Grant.ts"
import { KeyRanges } from "./KeyRanges.ts"
import { collectionKeys, counterKeys, expiryLists, lockKeys, ownedKeys, ownerKeys, ownerOf } from "./namedKeys.ts"

export type KeyRight = "read" | "write"

/** An error message shows at most this many characters of a key. */
const shownCharactersMax = 64
/** An error message lists at most this many of a grant's ranges. */
const shownRangesMax = 4

const inForm = (api: "V1" | "V2", keyspace: number, ranges: ReadonlyArray<KeyRange>): KeyRanges => {
  const codecs = (["raw", "txn"] as const).map((mode) => makeKeyCodec(api, mode, keyspace))
  return new KeyRanges(codecs.flatMap((codec) => ranges.map(codec.encodeRange)))
}

/**
 * Describes each list of a grant: its field name, the right that it gives, the function that parses an entry into a key
 * range, and the words that precede an entry in error messages.
 */
const lists = [
  ["read", "read", parseKeyRangeText, ""],
  ["read-collections", "read", collectionKeys, "the collection "],
  ["read-queues", "read", collectionKeys, "the queue "],
  ["read-counters", "read", counterKeys, "the counters "],
  ["write", "write", parseKeyRangeText, ""],
  ["write-collections", "write", collectionKeys, "the collection "],
  ["write-queues", "write", collectionKeys, "the queue "],
  ["write-counters", "write", counterKeys, "the counters "],
  ["locks", "write", lockKeys, "the locks "]
] as const

/**
 * Whether `known` contains the key itself, or the key's owner, such as the row that an expiry entry belongs to
 * (namedKeys.ts).
 */
const covers = (known: KeyRanges, api: ApiVersion, key: Uint8Array): boolean => {
  if (known.hasKey(key)) return true
  const own = api === "V2" ? splitKeyspace(key)?.key : key
  const owner = own && ownerOf(key, key.length - own.length)
  return owner !== undefined && known.hasRange(owner)
}

export class KeyRights {
  private readonly forms: Readonly<
    Record<"V1" | "V2", Readonly<Record<KeyRight | "expiryLists" | "maybeWritable", KeyRanges>>>
  >
  private readonly description: string

  /** Throws an Error if a range or a name in the grant cannot be parsed. */
  constructor(grant: Grant) {
    const { keyspace = 0 } = grant
    const all = lists.flatMap(([list, right, keysOf, before]) =>
      (grant[list] ?? []).map((text) => ({ right, range: keysOf(text), shown: before + text }))
    )
    const withRight = (right: KeyRight) => all.filter((one) => one.right === right)
    const readable = all.map(({ range }) => range)
    const writable = withRight("write").map(({ range }) => range)
    const owned = new KeyRanges(writable).hasPartOf(ownerKeys) ? ownedKeys : []
    const formsOf = (api: "V1" | "V2") => ({
      read: inForm(api, keyspace, readable),
      write: inForm(api, keyspace, writable),
      expiryLists: inForm(api, keyspace, expiryLists),
      maybeWritable: inForm(api, keyspace, [...writable, ...owned])
    })
    this.forms = { V1: formsOf("V1"), V2: formsOf("V2") }
    const shownOf = (right: KeyRight) => withRight(right).map(({ shown }) => shown)
    const texts = [listText("read", shownOf("read")), listText("write", shownOf("write"))].filter((text) => text !== "")
    const where = inKeyspace(keyspace)
    this.description = texts.length === 0 ? "it has no rights for keys" : `it may ${texts.join(" and ")}${where}`
  }

  /**
   * Returns a filter that accepts the expiry entries for which the client has `right`, so that the client sees only its
   * own entries. Returns undefined unless all `ranges` lie within the expiry lists (namedKeys.ts).
   */
  ownExpiries(
    api: ApiVersion,
    right: KeyRight,
    ranges: ReadonlyArray<KeyRange>
  ): ((key: Uint8Array) => boolean) | undefined {
    const form = this.forms[api === "V2" ? "V2" : "V1"]
    return ranges.every((range) => form.expiryLists.hasRange(range))
      ? (key) => covers(form[right], api, key)
      : undefined
  }

  /**
   * Returns a predicate that says whether the client may write a key. Returns undefined if `range` cannot contain any
   * writable key.
   */
  writableIn(api: ApiVersion, range: KeyRange): ((key: Uint8Array) => boolean) | undefined {
    const form = this.forms[api === "V2" ? "V2" : "V1"]
    return form.maybeWritable.hasPartOf(range) ? (key) => covers(form.write, api, key) : undefined
  }

  /**
   * Returns an error message if the client lacks `right` for any of the keys or ranges, and undefined otherwise. The
   * keys are encoded as in requests.
   */
  refusal(
    who: string,
    api: ApiVersion,
    right: KeyRight,
    keys: ReadonlyArray<Uint8Array>,
    ranges: ReadonlyArray<KeyRange>
  ): string | undefined {
    const known = this.forms[api === "V2" ? "V2" : "V1"][right]
    const refuse = (what: string) => `${PERMISSION_DENIED}${who} may not ${right} ${what}; ${this.description}`
    for (const key of keys) if (!covers(known, api, key)) return refuse(shownKey(api, key))
    for (const range of ranges) if (!known.hasRange(range)) return refuse(shownRange(api, range))
    return undefined
  }
}

const listText = (right: KeyRight, ranges: ReadonlyArray<string>): string => {
  if (ranges.length === 0) return ""
  const more = ranges.length > shownRangesMax ? ` and ${ranges.length - shownRangesMax} more` : ""
  return `${right} ${ranges.slice(0, shownRangesMax).join(", ")}${more}`
}

const inKeyspace = (id = 0): string => (id === 0 ? "" : ` in keyspace ${id}`)

const shownKey = (api: ApiVersion, key: Uint8Array): string => {
  const split = api === "V2" ? splitKeyspace(key) : undefined
  const text = keyText(split?.key ?? key)
  const shown = text.length <= shownCharactersMax ? text : `${text.slice(0, shownCharactersMax)}…`
  return `"${shown}"${inKeyspace(split?.keyspaceId)}`
}

const shownRange = (api: ApiVersion, { end, start }: KeyRange): string => {
  // With API V2, a client sends an unbounded range as the bounds of its keyspace.
  const first = api === "V2" ? splitKeyspace(start) : undefined
  const isFromStart = (first?.key ?? start).length === 0
  const isToEnd =
    end.length === 0 || (first !== undefined && equalBytes(end, keyspaceEnd(first.mode, first.keyspaceId)))
  if (isFromStart && isToEnd) return `all keys${inKeyspace(first?.keyspaceId)}`
  const from = isFromStart ? "" : ` from ${shownKey(api, start)}`
  const to = isToEnd ? "" : ` to ${shownKey(api, end)}`
  return `the keys${from}${to}`
}
