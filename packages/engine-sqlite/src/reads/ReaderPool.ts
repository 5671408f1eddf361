/**
 * A pool of read-only connections that serve snapshots. Each connection in use holds a read transaction, which pins one
 * state of the file.
 *
 * New snapshots share one connection until the next memtable is flushed to the file. At most `max` connections are
 * open. If all are in use, a snapshot that needs a newer state of the file waits until a connection is released.
 */

import type { TableState } from "@reefkv/engine"
import { EngineError, LayeredView, type ReadView } from "@reefkv/engine"
import type { Database, Statement } from "better-sqlite3"
import { Effect, type Scope } from "effect"
import type { BlockCache } from "../blocks/BlockCache.ts"
import { TreeReader } from "../blocks/TreeReader.ts"
import { connect } from "../file/connection.ts"
import { toEngineError } from "../file/sqliteError.ts"
import { allInfo } from "../generated/statements.ts"
import { TreeTable } from "../trees/TreeTable.ts"

export interface ReaderPoolOptions {
  readonly path: string
  readonly cacheBytes: number
  readonly max: number
  /** Returns the error with which new snapshots and reads must fail, or undefined if they are allowed. */
  readonly refusal: () => EngineError | undefined
  readonly blocks: BlockCache
  readonly onBadBlock: TreeReader["onBadBlock"]
  /** Takes a snapshot of the memtables. */
  readonly memtables: () => { readonly states: ReadonlyArray<TableState>; readonly release: () => void }
}

/** A connection. While it has users, its transaction is open. Each user has its own state of the memtables. */
interface Reader {
  readonly db: Database
  readonly view: TreeReader
  readonly begin: Statement<[]>
  /** Reads one row, because SQLite fixes the state of a transaction at its first read. */
  readonly touch: Statement<[]>
  /** Ends the read transaction. COMMIT is not used, because it throws after a read has hit a corrupt page. */
  readonly rollback: Statement<[]>
  users: number
}

interface Snapshot {
  readonly view: ReadView
  readonly release: () => void
}

export class ReaderPool {
  private readonly options: ReaderPoolOptions
  private readonly all: Array<Reader> = []
  private readonly idle: Array<Reader> = []
  private readonly waiting = new Set<() => void>()
  /** The reader that has the latest state of the file. */
  private current: Reader | undefined
  private snapshots = 0

  constructor(options: ReaderPoolOptions) {
    this.options = options
  }

  get openSnapshots(): number {
    return this.snapshots
  }

  /**
   * Called before a flushed memtable is dropped from memory. The next snapshot must begin a new transaction, which sees
   * the flushed rows in the file.
   */
  onNewState(): void {
    this.current = undefined
  }

  readonly snapshot: Effect.Effect<ReadView, EngineError, Scope.Scope> = Effect.suspend(() => this.tryOrWait())

  /** Closes all connections. A later snapshot opens the file that is at the path then. */
  close(): void {
    for (const { db } of this.all) db.close()
    this.all.length = 0
    this.idle.length = 0
    this.current = undefined
    this.wakeAll()
  }

  private tryOrWait(): Effect.Effect<ReadView, EngineError, Scope.Scope> {
    return Effect.flatMap(
      Effect.acquireRelease(
        Effect.suspend(() => this.acquire()),
        (snapshot) => Effect.sync(() => snapshot?.release())
      ),
      (snapshot) =>
        snapshot === undefined ? Effect.andThen(this.released, this.snapshot) : Effect.succeed(snapshot.view)
    )
  }

  /** Waits until a connection is released. That may already have happened, because the fiber can yield after `acquire`. */
  private readonly released: Effect.Effect<void> = Effect.callback<void>((resume) => {
    const wake = () => resume(Effect.void)
    if (this.current?.db.inTransaction || this.idle.length > 0 || this.all.length < this.options.max) wake()
    else this.waiting.add(wake)
    return Effect.sync(() => void this.waiting.delete(wake))
  })

  /** All waiting snapshots need the latest state of the file, so they can share one connection. */
  private wakeAll(): void {
    const woken = [...this.waiting]
    this.waiting.clear()
    for (const wake of woken) wake()
  }

  /** Opens a snapshot. Returns undefined if the caller must wait, because all connections are in use. */
  private acquire(): Effect.Effect<Snapshot | undefined, EngineError> {
    const refusal = this.options.refusal()
    if (refusal !== undefined) return Effect.fail(refusal)
    try {
      const reader = this.current?.db.inTransaction ? this.current : this.begin()
      return Effect.succeed(reader && this.share(reader))
    } catch (cause) {
      return Effect.fail(toEngineError(cause, "opening a snapshot", this.options.path))
    }
  }

  private begin(): Reader | undefined {
    const reader = this.idle.pop() ?? (this.all.length < this.options.max ? this.open() : undefined)
    if (reader === undefined) return undefined
    try {
      reader.begin.run()
      reader.touch.get()
    } catch (cause) {
      if (reader.db.inTransaction) reader.db.exec("ROLLBACK")
      this.idle.push(reader)
      throw cause
    }
    this.current = reader
    return reader
  }

  private open(): Reader {
    const { blocks, cacheBytes, path } = this.options
    const db = connect(path, { cacheBytes, readonly: true })
    // SQLite ends the transaction after an I/O error. Further reads would see later writes.
    const check = (): void => {
      if (!db.inTransaction)
        throw new EngineError({ reason: "io", message: "a failed read has ended the snapshot", path })
    }
    const view = new TreeReader(new TreeTable(db), blocks, path, check)
    view.onBadBlock = this.options.onBadBlock
    const reader: Reader = {
      db,
      view,
      begin: db.prepare("BEGIN"),
      touch: db.prepare(allInfo()),
      rollback: db.prepare("ROLLBACK"),
      users: 0
    }
    this.all.push(reader)
    return reader
  }

  private share(reader: Reader): Snapshot {
    reader.users++
    this.snapshots++
    let released = false
    const { release, states } = this.options.memtables()
    const openStates = () => {
      const refusal = this.options.refusal()
      if (refusal !== undefined) throw refusal
      if (released) {
        throw new EngineError({ reason: "closed", message: "the snapshot is released", path: this.options.path })
      }
      return states
    }
    return {
      view: new LayeredView(openStates, reader.view),
      release: () => {
        released = true
        release()
        this.snapshots--
        if (--reader.users > 0 || !reader.db.open) return
        reader.view.onTransactionEnd()
        if (reader.db.inTransaction) reader.rollback.run()
        if (this.current === reader) this.current = undefined
        this.idle.push(reader)
        this.wakeAll()
      }
    }
  }
}
