/**
 * The snapshot of one run of a live query. It records the query's reads. It refuses writes, and reads after the query's
 * function has returned.
 */
import { type KvDirectReads, type KvSnapshot, recording, type Store } from "@reefkv/client"
import { type CallScope, wrapMethods } from "../calls/publicCalls.ts"
import type { RerunPlans } from "../calls/RerunPlans.ts"
import { listCounters } from "../collections/lists/counterList.ts"
import type { CountReader } from "../collections/queries/countKeys.ts"
import type { ShapeReader } from "../collections/shapes/ReadyIndexes.ts"
import type { Shapes } from "../collections/shapes/shapes.ts"
import { publicTable, writingMethods } from "../collections/tables/publicTables.ts"
import { TableReads } from "../collections/tables/TableReads.ts"
import { type Counter, readCounter } from "../counters/storedCounter.ts"
import { errorIn } from "../errors/errors.ts"
import type { KeyPart } from "../format/key.ts"
import { msOf } from "../format/timestamps.ts"
import { isQueue } from "../queues/definitions/queue.ts"
import { partsOf, storedKey } from "../store/storedKey.ts"
import type { DatabaseSnapshot } from "./DatabaseSnapshot.ts"
import { Dependencies, readsMax } from "./Dependencies.ts"
import { collectionRange, type Feeds } from "./Feeds.ts"
import { isTransient } from "./isTransient.ts"

const refusalOf = (method: string) => (): never => {
  throw errorIn("live", `a query can only read, but this one calls ${method}. Write in the loop over its results`)
}
/** The writing methods of a table. They throw a clear error, because an untyped program can still call them. */
const refusals = Object.fromEntries(writingMethods.map((method) => [method, refusalOf(method)]))
const listRefusals = { update: refusalOf("update"), patch: refusalOf("patch"), delete: refusalOf("delete") }

export class QuerySnapshot {
  readonly dependencies = new Dependencies()
  /** The number of reads that wait for the store. */
  openReads = 0
  /**
   * The first transient error of a read. The run must fail even if the query has caught this error, because the result
   * would not reflect the data.
   */
  failure: unknown
  private readonly reader: ShapeReader
  private readonly hold: { release(): void } | undefined
  private readonly feeds: Feeds
  private hasEnded = false

  /** Takes a snapshot, and protects its MVCC versions from garbage collection until `end`. */
  constructor(store: Store, feeds: Feeds) {
    const snapshot = store.snapshot(recording(this.dependencies))
    this.reader = this.guarded(store, snapshot)
    this.hold = snapshot.hold?.()
    this.feeds = feeds
  }

  /** Takes the timestamp, and returns the argument of the query. */
  async begin(shapes: Shapes, plans: RerunPlans): Promise<DatabaseSnapshot> {
    const { dependencies, reader } = this
    dependencies.ts = await this.read(reader.timestamp)
    const scope: CallScope = { isInRun: true }
    const view: DatabaseSnapshot = {
      in: (collection) => {
        if (isQueue(collection)) throw errorIn("live", "a query can read only collections and counters, got a queue")
        dependencies.use(collectionRange(collection.name))
        const table = new TableReads(
          { kind: "readOnly", shapes, plans, reader: () => reader },
          collection,
          () => listRefusals
        )
        return Object.assign(publicTable(table, scope), refusals)
      },
      total: async (key) => (await this.counter(partsOf(key))).total,
      expiresIn: async (key) => (await this.counter(partsOf(key))).leftMs,
      counters: (options) =>
        listCounters({ kind: "readOnly", shapes, reader: () => reader }, options, {
          onPrefix: (prefix) => dependencies.use(this.feeds.counterRange(prefix)),
          onExpiring: (leftMs) => dependencies.addExpiry(msOf(dependencies.ts) + leftMs)
        }),
      timestamp: reader.timestamp
    }
    return Object.assign(wrapMethods(view, scope, ["timestamp"]), {
      add: refusalOf("add"),
      deleteCounter: refusalOf("deleteCounter")
    })
  }

  /** Ends the run. Later reads fail, because they would not be watched for changes. */
  end(): void {
    this.hasEnded = true
    this.hold?.release()
  }

  private async counter(key: ReadonlyArray<KeyPart>): Promise<Counter> {
    const { dependencies } = this
    const packed = storedKey(key, "counter")
    dependencies.use(this.feeds.counterRange(key))
    const counter = await readCounter(this.reader, packed)
    if (counter.leftMs !== undefined) dependencies.addExpiry(msOf(dependencies.ts) + counter.leftMs)
    return counter
  }

  /**
   * Wraps the snapshot's methods that collections and counters use, so that each read is counted, and fails after
   * `end`.
   */
  private guarded(store: Store, snapshot: KvSnapshot): CountReader {
    const { dependencies } = this
    const { direct } = snapshot
    return {
      ...snapshot,
      readsShape: true,
      direct: direct && this.guardedDirect(direct),
      live: {
        readsMax,
        dependOn: (range) => dependencies.dependOn(range),
        addExpiry: (expiresMs) => dependencies.addExpiry(expiresMs),
        // Estimates use a new snapshot, which records no dependency. They need not be from the run's timestamp.
        estimate: (range, limit) =>
          this.read(async () => (await store.snapshot().direct?.count(range, limit, false))?.count ?? 0),
        peek: (key) => this.read(() => store.snapshot().get(key))
      },
      get: (key) => this.read(() => snapshot.get(key)),
      getNow: (key) => (this.hasEnded ? undefined : snapshot.getNow(key)),
      getMany: (keys) => this.read(() => snapshot.getMany(keys)),
      scan: (options) => {
        const scan = snapshot.scan(options)
        return { ...scan, toArray: () => this.read(scan.toArray), pages: () => this.pagesOf(scan.pages()) }
      }
    }
  }

  private guardedDirect(direct: KvDirectReads): KvDirectReads {
    return {
      ...direct,
      mayScanNow: (range) => !this.hasEnded && direct.mayScanNow(range),
      lookUpNow: (lookup) => (this.hasEnded ? undefined : direct.lookUpNow(lookup)),
      lookUpLater: (lookup) => this.read(async () => direct.lookUpLater(lookup)),
      pages: (...args) => this.pagesOf(direct.pages(...args)),
      count: (...args) => this.read(() => direct.count(...args)),
      peekKeys: (...args) => this.read(() => direct.peekKeys(...args))
    }
  }

  private async *pagesOf<Page>(all: AsyncIterable<Page>): AsyncGenerator<Page> {
    const pages = all[Symbol.asyncIterator]()
    const next = () => this.read(() => pages.next())
    try {
      for (let page = await next(); page.done !== true; page = await next()) yield page.value
    } finally {
      await pages.return?.()
    }
  }

  private async read<A>(call: () => Promise<A>): Promise<A> {
    if (this.hasEnded) throw errorIn("live", "the query has read after its function had returned. Await each read")
    this.openReads += 1
    try {
      return await call()
    } catch (error) {
      if (isTransient(error)) this.failure ??= error
      throw error
    } finally {
      this.openReads -= 1
    }
  }
}
