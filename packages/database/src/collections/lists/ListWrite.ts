/**
 * Keeps the order between the write of a list and the later writes of its database. The list does not know its rows at the call, so
 * it claims none. Instead each later write, when it gets its permit, tests its own rows, and waits only if the list has one of them.
 */
import type { KvSnapshot } from "@reefkv/client/facade"
import type { Claim, Space, Start, WriteQueue } from "@reefkv/client/internal"
import { decodeRow, join, type Range } from "@reefkv/format"
import { mapKey } from "@reefkv/wire"
import { CollectionError, KvError } from "../../common/errors.ts"
import { read, smallReadMax } from "../../common/read.ts"
import { scanRows } from "../../common/storedRows.ts"
import { within } from "../keys/cursors.ts"
import type { Finder, Listed, Pages, Query } from "../queries/Query.ts"
import type { RowWriter } from "../writes/RowWriter.ts"
import type { Selection } from "./selectRows.ts"

/** `isNewRow`: the write creates rows in the range, and changes no others. */
export type RowClaim = Claim | ListWrite | (Range & { readonly isNewRow: true })

/** So many rows can be written ahead of a list that has no view yet. Further writes wait for the view. */
const overtakenMax = 100_000
/** A write is tested against so many lists of its collection at most. Further lists claim their whole range. */
const openListsMax = 64

type Opened = readonly [view: KvSnapshot, finder: Finder]

export class ListWrite {
  readonly start: Uint8Array
  readonly end: Uint8Array
  readonly holdsNoKeys = true
  private readonly writer: RowWriter
  private readonly query: Query
  private readonly where: Selection["where"]
  /** The rows that did not match before a later write, which the view may include. */
  private readonly overtaken = new Set<string>()
  private readonly opening = Promise.withResolvers<void>()
  private readonly ending = Promise.withResolvers<void>()
  private opened: Opened | undefined
  private hasEnded = false

  constructor(writer: RowWriter, query: Query, where: Selection["where"]) {
    this.start = query.rowRange.start.subarray(writer.rows.length)
    this.end = query.rowRange.end.subarray(writer.rows.length)
    this.writer = writer
    this.query = query
    this.where = where
  }

  /** The view must have its timestamp. Returns the `where` that selects the rows in it. */
  onOpened(...opened: Opened): Selection["where"] {
    this.opened = opened
    this.opening.resolve()
    return this.overtaken.size === 0 ? this.where : (listed) => this.keeps(listed)
  }

  onEnded(): void {
    this.hasEnded = true
    this.opening.resolve()
    this.ending.resolve()
  }

  /** Resolves when a later write may begin. All other earlier writes of its rows must have ended. */
  async admit(claim: RowClaim): Promise<void> {
    const { access, rows } = this.writer
    if (typeof claim === "string") return this.ending.promise
    if ("start" in claim) {
      const range = within(this.query.rowRange, { start: join(rows, claim.start), end: join(rows, claim.end) })
      if (Buffer.compare(range.start, range.end) === 0) return
      await this.opening.promise
      return "isNewRow" in claim ? undefined : this.waitIfAny((view) => scanRows(view, range, undefined))
    }
    const keys = Array.from(typeof claim === "function" ? claim() : [claim], (packed) => join(rows, packed))
    // The first step of the list makes the data current.
    if (access.mayBeStale?.() === true) await this.opening.promise
    await this.waitIfAny((view) => rowsAt(view, keys))
    if (this.overtaken.size + keys.length > overtakenMax) await this.opening.promise
    if (this.opened === undefined) for (const key of keys) this.overtaken.add(mapKey(key))
  }

  private keeps(listed: Listed): boolean | Promise<boolean> {
    return !this.overtaken.has(mapKey(listed[0])) && (this.where?.(listed) ?? true)
  }

  private async waitIfAny(pagesIn: (view: KvSnapshot) => Pages<Listed>): Promise<void> {
    if (this.hasEnded) return
    let [view, finder] = this.opened ?? [this.writer.access.reader()]
    try {
      for await (const page of pagesIn(view)) {
        for (const listed of page) {
          finder ??= await this.query.open(view, this.query.after)
          if (this.hasEnded || ((await finder.has(listed)) && (await this.keeps(listed)))) return this.ending.promise
        }
      }
    } catch (error) {
      // The list reports a row that its schema or its `where` cannot take. That is no failure of the later write.
      if (error instanceof CollectionError || isInvalidArgument(error)) return this.ending.promise
      throw error
    }
  }
}

const isInvalidArgument = (error: unknown): boolean => error instanceof KvError && error.reason === "invalid-argument"

const rowsAt = async function* (view: KvSnapshot, all: ReadonlyArray<Uint8Array>): Pages<Listed> {
  for (let at = 0; at < all.length; at += smallReadMax) {
    const keys = all.slice(at, at + smallReadMax)
    yield (await read(view, keys)).flatMap((bytes, i): Array<Listed> => (bytes ? [[keys[i]!, decodeRow(bytes)]] : []))
  }
}

/** Returns `writes.run` for the writes of rows, which each earlier list must also admit. */
export const orderOfRows = (writes: WriteQueue) => {
  const open = new Map<Space, Set<ListWrite>>()
  const after =
    <A>(earlier: ReadonlyArray<ListWrite>, claim: RowClaim, start: Start<A>): Start<A> =>
    async (permit) => {
      permit.begin()
      for (const list of earlier) await list.admit(claim)
      return start(permit)
    }
  return <A>(space: Space, claim: RowClaim, start: Start<A>): Promise<A> => {
    const earlier = open.get(space)
    const admitted = earlier === undefined ? start : after([...earlier], claim, start)
    if (!(claim instanceof ListWrite)) return writes.run(space, claim, admitted)
    const lists = earlier ?? new Set()
    if (lists.size === openListsMax) return writes.run(space, { start: claim.start, end: claim.end }, admitted)
    open.set(space, lists.add(claim))
    return writes.run(space, claim, admitted).finally(() => {
      lists.delete(claim)
      if (lists.size === 0) open.delete(space)
      claim.onEnded()
    })
  }
}
