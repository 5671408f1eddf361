/**
 * Replays the disk calls of a simulated store with tiny, seeded limits, so that the engine flushes, sweeps, reuses its
 * journals and shrinks its files all the time. The content must equal that of the memory engine.
 *
 * With flushes, the length of a journal does not show where a write ends. So the replay leaves out the calls that a
 * crash loses, and repeats the crash as a kill. The power losses with tiny limits are in tests/chaos/src/power.
 */
import { mkdirSync, rmSync } from "node:fs"
import { join } from "node:path"
import type { EngineError, EngineService, RaftLogService, Reclaim } from "@reefkv/engine"
import type { Random } from "@reefkv/engine/testing"
import { copyRunningStore, dumpLog, dumpView, makeMirrorEngine, makeMirrorRaftLog } from "@reefkv/engine/testing"
import { makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import { type Binding, openRocksdbEngine } from "@reefkv/engine-rocksdb"
import { lowerRocksdbLimits, tinyRocksdbOptions } from "@reefkv/engine-rocksdb/testing"
import { makeSqliteStore } from "@reefkv/engine-sqlite"
import { batchOf, type DiskCall, Rng } from "@reefkv/sim"
import { messageOf } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { lowerSqliteLimits, tinySqliteOptions } from "../../../../packages/engine-sqlite/src/testing.ts"
import { lostCalls } from "./lostCalls.ts"
import type { ReplayOptions } from "./ReplayOptions.ts"

interface Store {
  readonly engine: EngineService
  /** Absent for RocksDB, whose log is that of SQLite. */
  readonly raftLog?: RaftLogService
  readonly reclaims: ReadonlyArray<Reclaim>
}

type Open = (directory: string, random: Random) => Effect.Effect<Store, EngineError, Scope.Scope>

const reclaimChance = 0.05
const reopenChance = 0.005

const lowering = (lower: () => Disposable) =>
  Effect.acquireRelease(Effect.sync(lower), (limits) => Effect.sync(() => limits[Symbol.dispose]()))

export const tinySqlite: Open = Effect.fnUntraced(function* (directory, random) {
  yield* lowering(() => lowerSqliteLimits(random))
  const options = { ...tinySqliteOptions(random), directory, checkpointWorker: false, syncThread: false }
  const { engine, raftLog } = yield* makeSqliteStore(options)
  return { engine, raftLog, reclaims: [engine.reclaim, raftLog.reclaim] }
})

/** A step of `reclaim` may wait for a thread, which this replay cannot. Without such steps, each commit sweeps. */
export const tinyRocksdb = (binding: Binding): Open =>
  Effect.fnUntraced(function* (directory, random) {
    yield* lowering(() => lowerRocksdbLimits(random))
    mkdirSync(directory, { recursive: true })
    const engine = openRocksdbEngine(binding, { ...tinyRocksdbOptions(random), directory, syncThread: false })
    yield* Effect.addFinalizer(() => engine.close)
    return { engine, reclaims: [] }
  })

/** Throws at the first difference. */
export const replayTiny = (open: Open, calls: ReadonlyArray<DiskCall>, options: ReplayOptions): void =>
  new TinyReplay(open, options).run(calls)

class TinyReplay {
  private readonly open: Open
  private readonly options: ReplayOptions
  private readonly rng: Rng
  private readonly memory = { engine: makeMemoryEngine(), raftLog: makeMemoryRaftLog() }
  private scope = Scope.makeUnsafe()
  private life = 0
  private real: Store

  constructor(open: Open, options: ReplayOptions) {
    this.open = open
    this.options = options
    this.rng = new Rng(`tiny ${options.seed}`)
    this.real = this.openReal()
  }

  run(calls: ReadonlyArray<DiskCall>): void {
    const { options, rng } = this
    const lost = lostCalls(calls)
    let at = 0
    try {
      for (const call of calls) {
        // Stop at the first bit flip, because the engines would answer later calls differently. See replay.ts.
        if (call.type === "rot") break
        if (!lost.has(call)) Effect.runSync(this.do(call))
        if (rng.chance(reclaimChance)) for (const step of this.real.reclaims) Effect.runSync(step)
        if (rng.chance(options.copies / calls.length)) this.compare()
        if (call.type === "crash" || rng.chance(reopenChance)) this.reopen(call.type === "crash" || rng.chance(0.5))
        at++
      }
      this.reopen(false)
    } catch (cause) {
      const problem = messageOf(cause)
      throw new Error(`${this.real.engine.kind} with tiny limits, call ${at} of ${calls.length}: ${problem}`, { cause })
    } finally {
      Effect.runSync(Scope.close(this.scope, Exit.void))
      rmSync(options.directory, { recursive: true, force: true })
    }
  }

  private do(call: DiskCall): Effect.Effect<void, EngineError> {
    const { memory, real } = this
    const engine = makeMirrorEngine(memory.engine, real.engine)
    const raftLog = real.raftLog && makeMirrorRaftLog(memory.raftLog, real.raftLog)
    if (call.type === "write") return engine.write(batchOf(call.ops), { sync: call.sync })
    if (call.type === "sync") return engine.sync
    if (raftLog === undefined) return Effect.void
    if (call.type === "append") return raftLog.append(call.groups)
    if (call.type === "compact") return raftLog.compact(call.groups)
    return call.type === "destroy" ? raftLog.destroy(call.groupIds) : Effect.void
  }

  private get directory(): string {
    return join(this.options.directory, String(this.life))
  }

  private openReal(): Store {
    return Effect.runSync(
      Scope.provide(
        this.open(this.directory, (end) => this.rng.below(end)),
        this.scope
      )
    )
  }

  private reopen(isKilled: boolean): void {
    const before = this.directory
    if (isKilled) {
      this.life++
      copyRunningStore(before, this.directory)
    }
    Effect.runSync(Scope.close(this.scope, Exit.void))
    if (isKilled) rmSync(before, { recursive: true })
    this.scope = Scope.makeUnsafe()
    this.real = this.openReal()
    const { raftLog } = this.real
    // A kill can undo the last compactions.
    for (const groupId of this.memory.raftLog.groups()) {
      const mark = this.memory.raftLog.group(groupId)!.truncated
      if (raftLog !== undefined) Effect.runSync(raftLog.compact([{ groupId, mark }]))
    }
    this.compare()
  }

  private compare(): void {
    const [found, expected] = [this.real, this.memory].map(({ engine, raftLog }) =>
      [...dumpView(engine.latest), ...(raftLog === undefined ? [] : dumpLog(raftLog))].join("\n")
    )
    if (found !== expected) throw new Error(`the engine holds\n${found}\nand should hold\n${expected}`)
  }
}
