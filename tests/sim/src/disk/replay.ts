/**
 * Replays the disk calls of a simulated store on SQLite and on the memory engine: all writes, appends, compactions,
 * destructions and crashes. The replay starts after the run, because it needs real files.
 *
 * Both engines must give the same answers (see the Mirror), and have the same content after each crash. At seeded times
 * the files are also copied, damaged, and opened:
 *
 * - Killed process: the copy must have all data, because the operating system still writes it.
 * - Power loss: the data journal is cut off at a random byte after the last sync, or contains zeros or random bytes
 *   from there. The copy must have exactly the batches that end before this byte.
 * - Power loss during an append or destruction: the Raft log's journal is damaged in the same way. The copy must
 *   contain no part of the interrupted call.
 * - Bit flips in values, keys, entries and states (rotFiles.ts): both engines must give the same answers.
 *
 * If the run itself flips bits (`rot`), the replay ends there and applies those flips to a copy too. Later calls would
 * differ between the engines: the memory engine checks the data at each read, but SQLite notices the damage later,
 * because of its caches.
 *
 * The SQLite store never flushes its journals to its database files here, so the lengths of the journals show where
 * each write ends. replayTiny.ts replays the same calls with flushes.
 */
import { copyFileSync, existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, truncateSync } from "node:fs"
import { tmpdir } from "node:os"
import { join } from "node:path"
import type { EngineService, RaftLogService } from "@reefkv/engine"
import { dumpLog, dumpView, makeMirrorEngine, makeMirrorRaftLog } from "@reefkv/engine/testing"
import { MemoryDisk, makeMemoryEngine, makeMemoryRaftLog } from "@reefkv/engine-memory"
import type { Binding } from "@reefkv/engine-rocksdb"
import { makeSqliteStore, removeJournalMark } from "@reefkv/engine-sqlite"
import {
  batchOf,
  type Content,
  contentOf,
  type DiskCall,
  type DiskFlip,
  describeFlip,
  drawFlip,
  Rng
} from "@reefkv/sim"
import { messageOf } from "@reefkv/wire"
import { Effect, Exit, Scope } from "effect"
import { journalOf, lengthOf, logDatabaseBytes, logJournalOf, loseTail } from "./journalFiles.ts"
import type { ReplayOptions } from "./ReplayOptions.ts"
import { replayRocksdb } from "./replayRocksdb.ts"
import { replayTiny, tinyRocksdb, tinySqlite } from "./replayTiny.ts"
import { flipBoth, verdicts } from "./rotFiles.ts"

export interface Replayed {
  readonly calls: number
  /** Crashes of the run itself. */
  readonly crashes: number
  readonly copies: number
  /** The number of bit flips that were applied to copies. */
  readonly flips: number
}

interface Open {
  readonly engine: EngineService
  readonly raftLog: RaftLogService
  readonly close: () => void
}

const gib = 1024 ** 3
const sqliteOptions = (directory: string) => ({
  directory,
  checkpointWorker: false,
  syncThread: false,
  tableBytes: gib,
  logJournalBytes: gib
})

const openSqlite = (directory: string): Open => {
  const scope = Scope.makeUnsafe()
  const store = Effect.runSync(Scope.provide(makeSqliteStore(sqliteOptions(directory)), scope))
  return { ...store, close: () => Effect.runSync(Scope.close(scope, Exit.void)) }
}
const openMemory = (disk: MemoryDisk): Pick<Open, "engine" | "raftLog"> => ({
  engine: makeMemoryEngine({ disk }),
  raftLog: makeMemoryRaftLog({ disk })
})

/** Copies the files that survive a crash, which excludes lock files and SQLite's shared-memory files. */
const copyFiles = (from: string, to: string): void => {
  mkdirSync(to, { recursive: true })
  for (const name of readdirSync(from)) {
    if (/\.(db|db-wal|journal[01])$|^engine$/.test(name)) copyFileSync(join(from, name), join(to, name))
  }
}

const dump = ({ engine, raftLog }: Pick<Open, "engine" | "raftLog">): string =>
  [...dumpView(engine.latest), ...dumpLog(raftLog)].join("\n")

export const replay = (calls: ReadonlyArray<DiskCall>, options: ReplayOptions): Replayed =>
  new Replay(calls, options).run()

/**
 * Replays all disks of a run, in temporary directories, on SQLite and on RocksDB if this machine has its library. Throws at the
 * first difference and describes it.
 */
export const replayDisks = (
  disks: ReadonlyMap<string, ReadonlyArray<DiskCall>>,
  seed: number,
  copies: number,
  binding?: Binding
): Replayed => {
  const root = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "reefkv-replay-"))
  const all = { calls: 0, crashes: 0, copies: 0, flips: 0 }
  try {
    for (const [name, calls] of disks) {
      const one = replay(calls, { directory: join(root, name), seed, copies })
      all.calls += one.calls
      all.crashes += one.crashes
      all.copies += one.copies
      all.flips += one.flips
      const tiny = { directory: join(root, `${name}-tiny`), seed, copies }
      replayTiny(tinySqlite, calls, tiny)
      if (binding === undefined) continue
      replayTiny(tinyRocksdb(binding), calls, tiny)
      all.copies += replayRocksdb(binding, calls, { directory: join(root, `${name}-rocksdb`), seed, copies })
    }
    return all
  } finally {
    rmSync(root, { recursive: true, force: true })
  }
}

class Replay {
  private readonly calls: ReadonlyArray<DiskCall>
  private readonly options: ReplayOptions
  private readonly rng: Rng
  private readonly disk = new MemoryDisk()
  private life = 0
  private directory = ""
  private memory: Pick<Open, "engine" | "raftLog"> | undefined
  private sqlite: Open | undefined
  private both: Pick<Open, "engine" | "raftLog"> | undefined
  /** Length of the data's journal at the last sync, and after each write since then. */
  private syncedEnd = 0
  private ends: Array<number> = []
  private crashes = 0
  private copies = 0
  private flips = 0

  constructor(calls: ReadonlyArray<DiskCall>, options: ReplayOptions) {
    this.calls = calls
    this.options = options
    this.rng = new Rng(`replay ${options.seed}`)
  }

  run(): Replayed {
    const { calls, options, rng } = this
    mkdirSync(options.directory, { recursive: true })
    try {
      const rot = calls.flatMap((call) => (call.type === "rot" ? [call.flip] : []))
      for (const [i, call] of calls.entries()) {
        if (call.type === "rot") continue
        try {
          const copies = this.sqlite !== undefined && rng.chance(options.copies / calls.length)
          if (copies && (call.type === "append" || call.type === "destroy")) this.tearLog(call)
          else this.do(call)
          if (copies && this.sqlite !== undefined) {
            this.tryCrash()
            this.tryRot([])
          }
        } catch (cause) {
          throw new Error(`call ${i} of ${calls.length}, ${call.type}: ${messageOf(cause)}`, { cause })
        }
      }
      if (this.sqlite !== undefined) this.compare("at the end")
      if (this.directory !== "") this.tryRot(rot)
      return { calls: calls.length, crashes: this.crashes, copies: this.copies, flips: this.flips }
    } finally {
      this.sqlite?.close()
      rmSync(options.directory, { recursive: true, force: true })
    }
  }

  private do(call: Exclude<DiskCall, { readonly type: "rot" }>): void {
    switch (call.type) {
      case "open":
        this.open()
        return
      case "crash":
        this.crash(call.keepWrites, call.keepCompactions)
        return
      case "write":
        this.perform(this.engine.write(batchOf(call.ops), { sync: call.sync }))
        if (call.sync) this.noteSynced()
        else this.ends.push(lengthOf(journalOf(this.directory)))
        return
      case "sync":
        this.perform(this.engine.sync)
        this.noteSynced()
        return
      case "append":
        this.perform(this.raftLog.append(call.groups))
        for (const { groupId } of call.groups) this.raftLog.group(groupId)
        return
      case "compact":
        this.perform(this.raftLog.compact(call.groups))
        return
      case "destroy":
        this.perform(this.raftLog.destroy(call.groupIds))
        return
    }
  }

  private get engine(): EngineService {
    return this.both!.engine
  }
  private get raftLog(): RaftLogService {
    return this.both!.raftLog
  }
  private perform(effect: Effect.Effect<void, unknown>): void {
    Effect.runSync(effect)
  }
  private noteSynced(): void {
    this.syncedEnd = lengthOf(journalOf(this.directory))
    this.ends = []
  }

  /** Opens both engines. SQLite is already closed after a crash, but must be closed here after a graceful stop. */
  private open(): void {
    if (this.directory === "") this.directory = join(this.options.directory, "0")
    this.sqlite?.close()
    const memory = openMemory(this.disk)
    const sqlite = openSqlite(this.directory)
    this.memory = memory
    this.sqlite = sqlite
    this.both = {
      engine: makeMirrorEngine(memory.engine, sqlite.engine),
      raftLog: makeMirrorRaftLog(memory.raftLog, sqlite.raftLog)
    }
    this.sameCompactions(memory.raftLog, sqlite.raftLog)
    this.noteSynced()
    this.compare("after opening")
  }

  private compare(when: string): void {
    const found = dump(this.sqlite!)
    const expected = dump(this.memory!)
    if (found !== expected) throw new Error(`${when} SQLite holds\n${found}\nand should hold\n${expected}`)
  }

  /** Repeats a crash of the run: the same number of unsynced writes remains. */
  private crash(keepWrites: number, keepCompactions: boolean): void {
    if (this.sqlite === undefined) return
    this.crashes++
    const lost = Math.max(0, this.disk.pendingWrites - keepWrites)
    const kept = this.ends.length - lost
    const next = join(this.options.directory, String(++this.life))
    copyFiles(this.directory, next)
    // Truncate the journal, without random bytes: its length must still show where each batch ends.
    if (lost > 0) truncateSync(journalOf(next), kept === 0 ? this.syncedEnd : this.ends[kept - 1]!)
    this.sqlite.close()
    this.sqlite = undefined
    rmSync(this.directory, { recursive: true, force: true })
    this.directory = next
    this.disk.crash({ keepWrites, keepCompactions })
  }

  /**
   * Repeats the log compactions that SQLite has lost. A crash can undo compactions, and the two engines need not lose
   * the same ones.
   */
  private sameCompactions(memory: RaftLogService, sqlite: RaftLogService): void {
    for (const groupId of memory.groups()) {
      const mark = memory.group(groupId)!.truncated
      const found = sqlite.group(groupId)?.truncated
      if (found !== undefined && found.index < mark.index) this.perform(sqlite.compact([{ groupId, mark }]))
    }
  }

  /** Tests copies of the current files after a killed process and after a power loss. */
  private tryCrash(): void {
    const { disk, ends, rng, syncedEnd } = this
    this.copies++
    this.tryCopy("killed", disk.fork(), () => {}, disk.pendingWrites)
    const end = ends[ends.length - 1] ?? syncedEnd
    const at = syncedEnd + rng.below(end - syncedEnd + 1)
    const lost = ends.filter((one) => one > at).length
    const lose = (copy: string): void => loseTail(journalOf(copy), at, rng)
    this.tryCopy(`without power at byte ${at} of ${syncedEnd} to ${end}`, disk.fork(), lose, disk.pendingWrites - lost)
  }

  /**
   * Executes the call. Then simulates a power loss during the call, by cutting a copy of the Raft log's journal inside
   * the call's bytes. That copy must recover to the state before the call.
   */
  private tearLog(call: Exclude<DiskCall, { readonly type: "rot" }>): void {
    const before = this.disk.fork()
    const start = lengthOf(logJournalOf(this.directory))
    const databaseBefore = logDatabaseBytes(this.directory)
    this.do(call)
    const end = lengthOf(logJournalOf(this.directory))
    if (end <= start) return
    this.copies++
    const at = start + this.rng.below(end - start)
    const lose = (copy: string): void => {
      loseTail(logJournalOf(copy), at, this.rng)
      // If the call changed `raft.db`, remove the journal mark from the copy. The mark is written after the sync, and
      // the simulated power loss happens before the sync.
      if (!logDatabaseBytes(copy).equals(databaseBefore)) removeJournalMark(join(copy, "raft.db"))
    }
    this.tryCopy(
      `without power inside a log write at byte ${at} of ${start} to ${end}`,
      before,
      lose,
      before.pendingWrites
    )
  }

  /**
   * Makes the given changes, and some random ones, on a copy of the files and on a copy of the memory disk. Then compares
   * the answers of both engines.
   */
  private tryRot(given: ReadonlyArray<DiskFlip>): void {
    const { disk, rng } = this
    const copy = join(this.options.directory, "rotten")
    copyFiles(this.directory, copy)
    const expected = disk.fork()
    expected.crash({ keepWrites: disk.pendingWrites, keepCompactions: true })
    const whole = openMemory(expected)
    const before = openSqlite(copy)
    let content: Content
    try {
      this.sameCompactions(whole.raftLog, before.raftLog)
      content = contentOf(whole)
    } finally {
      before.close()
    }
    const drawn = Array.from({ length: rng.between(1, 4) }, () => drawFlip(content, rng) ?? [])
    const flips = flipBoth(expected, copy, [...given, ...drawn.flat()])
    this.flips += flips.length
    const memory = openMemory(expected)
    const sqlite = openSqlite(copy)
    try {
      const found = verdicts(sqlite, content, flips)
      const wanted = verdicts(memory, content, flips)
      const at = wanted.findIndex((line, i) => line !== found[i])
      if (at >= 0) {
        throw new Error(
          `with ${flips.map(describeFlip).join(", ")} changed, SQLite returns\n${found[at]}\nand should return\n${wanted[at]}`
        )
      }
    } finally {
      sqlite.close()
      rmSync(copy, { recursive: true, force: true })
    }
  }

  private tryCopy(how: string, expected: MemoryDisk, damage: (copy: string) => void, keepWrites: number): void {
    const copy = join(this.options.directory, "copy")
    copyFiles(this.directory, copy)
    damage(copy)
    // A crash can undo compactions. `sameCompactions` repeats those that the copy has lost.
    expected.crash({ keepWrites, keepCompactions: true })
    const memory = openMemory(expected)
    const sqlite = openSqlite(copy)
    try {
      this.sameCompactions(memory.raftLog, sqlite.raftLog)
      const found = dump(sqlite)
      const wanted = dump(memory)
      if (found !== wanted) throw new Error(`${how}: SQLite holds\n${found}\nand should hold\n${wanted}`)
    } finally {
      sqlite.close()
      rmSync(copy, { recursive: true, force: true })
    }
  }
}
