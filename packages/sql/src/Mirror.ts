/**
 * One copy of one collection: a snapshot, and then its commits. After `advance(ts)` the table has exactly the rows that `list`
 * returns at `ts`. Any failure ends the mirror for good, and the next query builds a new one.
 */
import { type CommitFeed, type Commits, openClients, openCommitFeedOf, yieldToEventLoop } from "@reefkv/client/internal"
import { runCall } from "@reefkv/client/parts"
import { errorIn } from "@reefkv/database/internal"
import { type AnyCollection, type Host, readValue, scanRows } from "@reefkv/database/internal/rows"
import { decodeRow, msOf, type Row, rowsOf, tuplesWith, unpackKey } from "@reefkv/format"
import { type Cell, cellOf, type Layout } from "./layout.ts"
import type { CallFile } from "./openFile.ts"

const rowsAtOnce = 1_024
/** So many bytes of changes are applied without waiting for a query. */
const backlogBytes = 1_048_576

export interface MirrorParts {
  readonly host: Host
  readonly call: CallFile
  readonly definition: AnyCollection
  readonly layout: Layout
  readonly onBacklog: (mirror: Mirror) => Promise<unknown>
}

export class Mirror {
  readonly built: Promise<void>
  ended: { readonly error: unknown } | undefined
  private readonly parts: MirrorParts
  private readonly prefix: Uint8Array
  private feed!: CommitFeed
  private closeFeed: (() => Promise<void>) | undefined
  /** Taken from the feed, and newer than the table. */
  private later: Commits["changes"] = []
  private wake: (() => void) | undefined
  private mayDrain = false
  private nextExpiryMs = Number.POSITIVE_INFINITY
  private written = 0
  private analyzedAt = 0

  constructor(parts: MirrorParts) {
    this.parts = parts
    this.prefix = rowsOf(parts.layout.name)
    this.built = this.orEnd(this.build())
  }

  /** One call at a time, with rising timestamps. A timeout leaves a prefix of the commits, from which the next call goes on. */
  async advance(ts: bigint): Promise<void> {
    do await this.reach(ts)
    while ((await this.orEnd(this.applyUpTo(ts))) < ts)
  }

  end(error: unknown): void {
    this.ended ??= { error }
    this.wake?.()
    void this.closeFeed?.()
  }

  private orEnd<A>(work: Promise<A>): Promise<A> {
    return work.catch((error) => {
      this.end(error)
      throw error
    })
  }

  private async build(): Promise<void> {
    const { call, definition, host, layout } = this.parts
    const openFeed = host.store.txnClient && openCommitFeedOf(host.store.txnClient)
    if (openFeed === undefined) throw errorIn("sql", "this database has no change feed", "refused")
    await host.shapes.check(definition)
    const range = tuplesWith(this.prefix)
    const snapshot = host.store.snapshot()
    const { clients, close } = await openClients(openFeed(await snapshot.timestamp(), () => this.onProgress(), range))
    this.feed = clients
    this.closeFeed = close
    await call("create", layout)
    for await (const page of scanRows(snapshot, range, undefined)) {
      await this.write(page)
      await yieldToEventLoop()
    }
    await call("index", layout)
    this.mayDrain = true
  }

  private onProgress(): void {
    this.wake?.()
    if (!this.mayDrain || this.ended || this.feed.waitingBytes() < backlogBytes) return
    this.mayDrain = false
    // The next query meets the same error, if it lasts.
    void Promise.allSettled([this.parts.onBacklog(this)]).then(() => {
      this.mayDrain = true
    })
  }

  private async reach(ts: bigint): Promise<void> {
    const { host, layout } = this.parts
    const isDone = () => this.ended !== undefined || this.feed.hasLostStore() || this.feed.hasReached(ts)
    const done = new AbortController()
    this.wake = () => isDone() && done.abort(null)
    this.feed.demand(ts, true)
    if (!isDone()) await host.background.clock.pause(host.timeoutMs ?? 15_000, done.signal)
    this.wake = undefined
    if (this.ended) throw this.ended.error
    const problem = `timed out waiting for the changes of ${layout.name}: a commit is unfinished, or a store is away`
    if (!isDone()) throw errorIn("sql", problem, "deadline")
  }

  /** Returns how far the feed has come. */
  private async applyUpTo(ts: bigint): Promise<bigint> {
    const { call, layout } = this.parts
    const { changes, untilTs } = await runCall(this.feed.take)
    if (this.feed.hasLostStore()) throw errorIn("sql", `a store of ${layout.name} has gone away`, "unavailable")
    const all = this.later.concat(changes)
    // Feeds run ahead of `ts` by different amounts, so a newer change could be half of a transaction.
    this.later = all.filter(({ commitTs }) => commitTs > ts)
    await this.write(
      all.filter(({ commitTs }) => commitTs <= ts).map(({ key, value }) => [key, value && decodeRow(value)])
    )
    // Expiry is no commit.
    if (this.nextExpiryMs <= msOf(ts)) this.nextExpiryMs = await call("apply", layout, [], msOf(ts))
    if (this.written > 2 * this.analyzedAt) {
      this.analyzedAt = this.written
      await call("analyze", layout)
    }
    return untilTs
  }

  private async write(rows: ReadonlyArray<readonly [Uint8Array, Row | undefined]>): Promise<void> {
    const { call, definition, host, layout } = this.parts
    for (let at = 0; at < rows.length; at += rowsAtOnce) {
      if (at > 0) await yieldToEventLoop()
      const cells: Array<Cell> = []
      for (const [key, row] of rows.slice(at, at + rowsAtOnce)) {
        cells.push(row?.expiresMs ?? null)
        const parts = unpackKey(key, definition.keyTypes, this.prefix.length)
        for (let i = 0; i < layout.keys.length; i++) cells.push(cellOf(parts[i]))
        if (row === undefined) continue
        const read = readValue(definition, row, key, host.shapes)
        const value = read instanceof Promise ? await read : read
        for (const { name, type } of layout.fields)
          cells.push(cellOf(layout.isWhole ? value : Object.hasOwn(value ?? {}, name) ? value[name] : null, type))
      }
      this.nextExpiryMs = await call("apply", layout, cells, 0)
    }
    this.written += rows.length
  }
}
