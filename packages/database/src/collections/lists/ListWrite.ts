/**
 * Orders an `update`, `patch` or `delete` of a list before the later writes of the same database. When the list write
 * is called, it does not know its rows yet, so it claims no keys in the write queue. Instead, when the queue lets a
 * later write start, that write tests its own rows against the list. It waits only if the list contains one of those
 * rows.
 */
import type { KvSnapshot, Space, Start, WriteQueue } from "@reefkv/client"
import { mapKey } from "@reefkv/wire"
import { CollectionError, KvError } from "../../errors/errors.ts"
import { decodeRow, join } from "../../format/layout.ts"
import { read, smallReadMax } from "../../store/read.ts"
import { scanRows } from "../../store/storedRows.ts"
import { within } from "../keys/cursors.ts"
import type { Finder, Listed, Pages, WriteQuery } from "../queries/Query.ts"
import type { TableWriter } from "../writes/TableWriter.ts"
import type { NewRows, RowClaim } from "../writes/WriteAccess.ts"
import type { Selection } from "./selectRows.ts"

/**
 * The most rows that later writes may change before the list has taken its last snapshot. Further writes wait
 * for that snapshot, or for the end of the list write.
 */
const overtakenMax = 100_000
/**
 * The most open list writes of one collection against which a write is tested. Further list writes claim their whole
 * range.
 */
const openListsMax = 64

type Opened = readonly [view: KvSnapshot, finder: Finder]

export class ListWrite {
  readonly start: Uint8Array
  readonly end: Uint8Array
  readonly holdsNoKeys = true
  private readonly writer: TableWriter
  private readonly query: WriteQuery
  private readonly where: Selection["where"]
  /**
   * The keys of rows that later writes have changed before the list took its snapshot. These rows did not match the
   * list before, so the list skips them even if they match in the snapshot.
   */
  private readonly overtaken = new Set<string>()
  /** The later writes that create rows which a later snapshot of the list must skip too. */
  private readonly creations: Array<NewRows> = []
  /** True if each run of the list's transaction selects the rows again, so that no snapshot is known to be the last. */
  private selectsAgain = false
  private readonly opening = Promise.withResolvers<void>()
  private readonly ending = Promise.withResolvers<void>()
  private opened: Opened | undefined
  private hasEnded = false

  constructor(writer: TableWriter, query: WriteQuery, where: Selection["where"]) {
    this.start = query.rowRange.start.subarray(writer.rows.length)
    this.end = query.rowRange.end.subarray(writer.rows.length)
    this.writer = writer
    this.query = query
    this.where = where
  }

  /**
   * Records the list's snapshot, which must already have its timestamp. Returns the `where` that selects the list's
   * rows in that snapshot.
   */
  onOpened(...opened: Opened): Selection["where"] {
    this.opened = opened
    this.opening.resolve()
    return this.whereNow()
  }

  /** Takes the place of `onOpened` if the list is selected inside its transaction. */
  onBegun(): void {
    this.selectsAgain = true
    this.opening.resolve()
  }

  /** Returns the `where` that selects the list's rows in a snapshot that has just got its timestamp. */
  whereNow(): Selection["where"] {
    for (const { created } of this.creations)
      for (const packed of created) this.overtaken.add(mapKey(join(this.writer.rows, packed)))
    return this.overtaken.size === 0 ? this.where : (listed) => this.keeps(listed)
  }

  onEnded(): void {
    this.hasEnded = true
    this.opening.resolve()
    this.ending.resolve()
  }

  /**
   * Resolves when a later write with this claim may begin. All other earlier writes of the claimed rows must have ended
   * before this call.
   */
  async admit(claim: RowClaim): Promise<void> {
    const { access, rows } = this.writer
    if (typeof claim === "string") return this.ending.promise
    if ("start" in claim) {
      const range = within(this.query.rowRange, { start: join(rows, claim.start), end: join(rows, claim.end) })
      if (Buffer.compare(range.start, range.end) === 0) return
      await this.opening.promise
      if ("created" in claim)
        return this.selectsAgain && this.creations.push(claim) > overtakenMax ? this.ending.promise : undefined
      // The keys that this write changes are unknown, so a rerun of the list could not skip them.
      if (this.selectsAgain && !("onlyDeletes" in claim)) return this.ending.promise
      return this.waitIfAny((view) => scanRows(view, range, undefined))
    }
    const claimed = typeof claim === "function" ? claim() : ["key" in claim ? claim.key : claim]
    const keys = Array.from(claimed, (packed) => join(rows, packed))
    await (access.kind === "direct" ? access.makeCurrent() : undefined)
    await this.waitIfAny((view) => rowsAt(view, keys))
    if (this.overtaken.size + keys.length > overtakenMax) {
      await this.opening.promise
      if (this.selectsAgain) return this.ending.promise
    }
    if (this.opened === undefined) for (const key of keys) this.overtaken.add(mapKey(key))
  }

  private keeps(listed: Listed): boolean | Promise<boolean> {
    return !this.overtaken.has(mapKey(listed.key)) && (this.where?.(listed) ?? true)
  }

  private async waitIfAny(pagesIn: (view: KvSnapshot) => Pages<Listed>): Promise<void> {
    if (this.hasEnded) return
    let [view, finder] = this.opened ?? [this.writer.access.reader()]
    try {
      for await (const page of pagesIn(view)) {
        for (const listed of page) {
          finder ??= await this.query.open(view)
          if (this.hasEnded || ((await finder.has(listed)) && (await this.keeps(listed)))) return this.ending.promise
        }
      }
    } catch (error) {
      // If the list's schema or `where` fails on a row, the list write reports that error itself. The later write only
      // waits for it.
      if (error instanceof CollectionError || isInvalidArgument(error)) return this.ending.promise
      throw error
    }
  }
}

const isInvalidArgument = (error: unknown): boolean => error instanceof KvError && error.reason === "invalid-argument"

const rowsAt = async function* (view: KvSnapshot, all: ReadonlyArray<Uint8Array>): Pages<Listed> {
  for (let at = 0; at < all.length; at += smallReadMax) {
    const keys = all.slice(at, at + smallReadMax)
    yield (await read(view, keys)).flatMap(
      (bytes, i): Array<Listed> => (bytes ? [{ key: keys[i]!, row: decodeRow(bytes) }] : [])
    )
  }
}

/**
 * Returns a variant of `writes.run` for row writes, which also waits until each earlier list write has admitted the
 * write.
 */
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
