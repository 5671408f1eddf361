/** One read that a transaction's writes or locked values affect. The stores see neither, so the client merges them in. */
import { EMPTY, PairPage, prefixEnd } from "@reefkv/wire"
import type { Range } from "../../contract/keys.ts"
import { restOf } from "../../scan/pages.ts"
import type { BufferView } from "../buffer/WriteBuffer.ts"
import type { BodyLocks } from "../locks/BodyLocks.ts"
import { coveredBy, type Page, type PageRequest, type ReadRequest, ReadResult } from "./Reader.ts"

type Writes = Pick<BufferView, "find">
type Locks = Pick<BodyLocks, "isLocking" | "afterEarlyRead">

const everywhere: Range = { start: EMPTY, end: EMPTY }

export class BufferedRead {
  /** What the result depends on in the snapshot: the keys that are not buffered, and the page. It has no rows. */
  readonly asked: ReadRequest
  /** `asked`, with a page that suits the buffer. */
  readonly sent: ReadRequest
  private readonly keys: ReadRequest["keys"]
  /** The state of each key when the read began, because the function can write the key while the read waits. */
  private readonly known: ReadonlyArray<{ readonly value: Uint8Array | undefined } | "locking" | undefined>
  /** Set if the range of the page may have buffered keys. */
  private readonly view: BufferView | undefined
  private readonly locks: Locks | undefined

  /**
   * Returns undefined if the stores can answer the request alone. A page or rows need a `view`. `locks` is given if the
   * result must agree with the keys that earlier calls are still locking.
   */
  static of(request: ReadRequest, writes: Writes, view?: BufferView, locks?: Locks): BufferedRead | undefined {
    const { keys, page, rowPrefix } = request
    const inPage = page !== undefined && view?.mayHave(page.range) === true
    let isAffected =
      inPage || (rowPrefix !== undefined && view?.mayHave({ start: rowPrefix, end: prefixEnd(rowPrefix) }) === true)
    for (let i = 0; i < keys.length && !isAffected; i++)
      isAffected = writes.find(keys[i]!) !== undefined || locks?.isLocking(keys[i]!) === true
    return isAffected ? new BufferedRead(request, writes, inPage ? view : undefined, locks) : undefined
  }

  private constructor({ keys, page }: ReadRequest, writes: Writes, view?: BufferView, locks?: Locks) {
    this.keys = keys
    this.view = view
    this.locks = locks
    this.known = keys.map((key) => {
      const known = writes.find(key)
      if (known !== undefined) return { value: known.value }
      return locks?.isLocking(key) === true ? "locking" : undefined
    })
    const unknown = keys.filter((_, i) => typeof this.known[i] !== "object")
    if (page === undefined || view === undefined) {
      this.asked = { keys: unknown, page }
      this.sent = this.asked
      return
    }
    // A store cannot count a range whose writes it does not see, so it must return the keys.
    const listed: PageRequest = page.form === "count" ? { ...page, form: "keys" } : page
    const range = view.unread(page.range, page.reverse)
    // The number of entries that deletes have hidden so far is the estimate for how many more they will hide.
    const limit = page.limit + (page.cursor?.hidden ?? 0)
    this.asked = { keys: unknown, page: listed }
    this.sent = { keys: unknown, page: range && { ...listed, range, limit } }
  }

  /** Returns the values of the keys and the page as the transaction sees them. `found` is the result of `sent`. */
  merge(found: ReadResult): ReadResult {
    let next = 0
    const values = this.known.map((known, i) => {
      if (typeof known === "object") return known.value
      const value = found.values[next++]
      return known === "locking" ? this.locks?.afterEarlyRead(this.keys[i]!, value) : value
    })
    const { page } = this.asked
    return new ReadResult(found.ts, values, page && this.view ? mergedPage(page, this.view, found) : found.page)
  }
}

const mergedPage = (request: PageRequest, view: BufferView, found: ReadResult): Page => {
  const { cursor, form, limit, range, reverse } = request
  const covered = coveredBy(request, found.page)
  const entries = view.mayHave(covered)
    ? PairPage.of(view.merge(found.entries, covered, { keysOnly: form !== undefined, limit, reverse }))
    : found.page.entries.first(limit)
  if (cursor !== undefined) cursor.hidden += Math.max(0, found.page.count - entries.length)
  const last = entries.copyOfKey(limit - 1)
  const rest = last === undefined ? found.page.rest : restOf(range, everywhere, last, reverse)
  return { entries, count: entries.length, rest }
}
