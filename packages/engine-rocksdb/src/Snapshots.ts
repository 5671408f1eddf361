/**
 * Engine snapshots. A snapshot consists of the current memtables and RocksDB's state. Until the next commit, it simply
 * reads RocksDB's latest state. Just before that commit, one RocksDB snapshot (a pin) is taken for all engine snapshots
 * since the previous commit. A snapshot that is taken during a commit includes the whole memtable being committed, so
 * the commit does not change what the snapshot reads.
 */

import type { EngineError, ReadView } from "@reefkv/engine"
import { closedError, LayeredView } from "@reefkv/engine"
import { Effect, type Scope } from "effect"
import type { RocksdbMemTables } from "./RocksdbMemTables.ts"
import { RocksdbView, type State } from "./RocksdbView.ts"
import type { Pin, Rows } from "./Rows.ts"

interface Shared {
  kept: (State & { readonly pin: Pin }) | undefined
  users: number
}

export interface SnapshotsParts {
  readonly rows: Rows
  readonly latest: () => State
  readonly memtables: RocksdbMemTables
  /** Returns an error if the engine is closed, and otherwise undefined. */
  readonly refusal: () => EngineError | undefined
}

export class Snapshots {
  private readonly parts: SnapshotsParts
  /** The state shared by the snapshots taken since the last commit. */
  private latest: Shared | undefined
  private readonly pinned = new Set<Shared>()
  private open = 0

  constructor(parts: SnapshotsParts) {
    this.parts = parts
  }

  get openSnapshots(): number {
    return this.open
  }

  readonly snapshot: Effect.Effect<ReadView, EngineError, Scope.Scope> = Effect.map(
    Effect.acquireRelease(
      Effect.suspend(() => this.take()),
      (taken) =>
        Effect.sync(() => {
          taken.released = true
          taken.memtables.release()
          this.release(taken.shared)
        })
    ),
    ({ view }) => view
  )

  private take() {
    const { latest, refusal, rows } = this.parts
    const refused = refusal()
    if (refused !== undefined) return Effect.fail(refused)
    this.latest ??= { kept: undefined, users: 0 }
    const shared = this.latest
    shared.users++
    this.open++
    const memtables = this.parts.memtables.snapshot()
    const openStates = () => {
      const closed = refusal() ?? (taken.released ? closedError("snapshot", rows.path) : undefined)
      if (closed !== undefined) throw closed
      return memtables.states
    }
    const view: ReadView = new LayeredView(openStates, new RocksdbView(rows, () => shared.kept ?? latest()))
    const taken = { shared, memtables, released: false, view }
    return Effect.succeed(taken)
  }

  private release(shared: Shared): void {
    this.open--
    if (--shared.users > 0) return
    if (shared === this.latest) this.latest = undefined
    if (this.pinned.delete(shared)) shared.kept?.pin.release()
  }

  /**
   * Pins RocksDB's state for the snapshots taken since the last commit. Must be called before each commit. Throws
   * EngineError.
   */
  beforeCommit(): void {
    const shared = this.latest
    if (shared === undefined) return
    shared.kept = { tombstones: this.parts.latest().tombstones, pin: this.parts.rows.pin() }
    this.pinned.add(shared)
    this.latest = undefined
  }

  /** Releases all pins, before the files are closed. */
  close(): void {
    for (const { kept } of this.pinned) kept?.pin.release()
    this.pinned.clear()
  }
}
