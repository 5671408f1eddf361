/**
 * The snapshot of one run of a live query. It records the query's reads. It refuses writes, and reads after the query's
 * function has returned.
 */

import { type KvSnapshot, type Reader, recording, type Store, withRead } from "@reefkv/client"
import { type CallScope, wrapMethods } from "../calls/publicCalls.ts"
import type { RerunPlans } from "../calls/RerunPlans.ts"
import type { AnyCollection } from "../collections/definitions/Collection.ts"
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
import { keyReadsOf } from "../store/read.ts"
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
    this.reader = this.readerOf(store, snapshot)
    this.hold = snapshot.hold?.()
    this.feeds = feeds
  }

  /** Takes the timestamp, and returns the argument of the query. */
  async begin(shapes: Shapes, plans: RerunPlans): Promise<DatabaseSnapshot> {
    const { dependencies, reader } = this
    dependencies.ts = await this.timestamp()
    const scope: CallScope = { isInRun: true }
    const view: DatabaseSnapshot = {
      in: (collection: AnyCollection) => {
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

  private async timestamp(): Promise<bigint> {
    this.openReads += 1
    try {
      return await this.reader.timestamp()
    } finally {
      this.openReads -= 1
    }
  }

  private readerOf(store: Store, snapshot: KvSnapshot): CountReader {
    const { dependencies } = this
    const guarded = (view: KvSnapshot) => withRead(view, this.guard(view.reader))
    return {
      ...guarded(snapshot),
      readsShape: true,
      live: {
        readsMax,
        dependOn: (range) => dependencies.dependOn(range),
        addExpiry: (expiresMs) => dependencies.addExpiry(expiresMs),
        // Estimates use a new snapshot, which records no dependency. They need not be from the run's timestamp.
        estimate: async (range, limit) =>
          (await keyReadsOf(guarded(store.snapshot())).count(range, limit, false)).count,
        peek: (key) => guarded(store.snapshot()).get(key)
      }
    }
  }

  /** Returns a read that is counted while it waits, and that fails after `end`. */
  private guard(reader: Reader): Reader["read"] {
    return (request, done) => {
      if (this.hasEnded) throw errorIn("live", "the query has read after its function had returned. Await each read")
      let isOpen = false
      const close = (): void => {
        if (isOpen) this.openReads -= 1
        isOpen = false
      }
      const cancel = reader.read(request, (outcome) => {
        close()
        if (outcome instanceof Error && isTransient(outcome)) this.failure ??= outcome
        done(outcome)
      })
      if (cancel === undefined) return undefined
      isOpen = true
      this.openReads += 1
      return () => {
        close()
        cancel()
      }
    }
  }
}
