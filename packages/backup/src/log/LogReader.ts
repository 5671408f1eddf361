/**
 * Reads the objects of a log in order with read-ahead, and checks that each object continues its predecessor. An object
 * is taken from a merged object if possible, and otherwise from its own file. A writer may merge the log while it is
 * being read.
 */

import { batchSize, Memory } from "@reefkv/wire"
import { Effect, Fiber, Result, type Scope, Stream } from "effect"
import type { Archive, ArchiveError } from "../archive/Archive.ts"
import { withArchiveRetries } from "../base/BaseError.ts"
import { BackupError, isDamage } from "../common/BackupError.ts"
import { encodedBytesOf, type LogHead, type LogObject, rawBytesOf } from "./LogObject.ts"
import { listMerged, mergedName, type NumberRange, readMerged } from "./mergedObjects.ts"
import { checkSuccessor, logName, readSingleObject } from "./readLog.ts"

/**
 * The maximum number of objects that are downloaded ahead. Read-ahead matters because a quiet database writes many
 * small objects, for which the latency of a request limits the speed.
 */
const objectsAheadMax = 16
/** Limits the read-ahead to about this many bytes, estimated from the size of the last object. */
const bytesAheadMax = 16 * 1024 * 1024
/**
 * The maximum number of merged objects that are listed at once, which is one page of an S3 listing. Beyond them the
 * reader finds a single object missing, and lists again.
 */
const listedMax = 1_000

export type ReadError = ArchiveError | BackupError

/**
 * Each run of this effect returns the next object. After a failure, the next run continues with the following number.
 */
export type NextObject = Effect.Effect<LogObject, ReadError>

export interface ReaderOptions {
  /** The object that precedes the first object to read, if the caller has it. */
  readonly after?: LogHead | undefined
  /** Objects that need no second download: see `Timeline.known`. */
  readonly known?: ReadonlyArray<LogObject> | undefined
  /** Called once for each merged object that cannot be read, even if its contents are available from other objects. */
  readonly onDamage?: ((problem: string, range: NumberRange) => void) | undefined
}

/** A single or a merged object. */
interface Stored extends NumberRange {
  readonly name: string
  readonly isMerged: boolean
}
type Download = Fiber.Fiber<Result.Result<ReadonlyArray<LogObject>, ReadError>>

const single = (number: number): Stored => ({ first: number, last: number, name: logName(number), isMerged: false })

class LogReader {
  private readonly archive: Archive
  private readonly last: LogHead
  private readonly scope: Scope.Scope
  private readonly options: ReaderOptions
  private readonly downloads = new Map<string, { readonly last: number; readonly fiber: Download }>()
  private readonly damaged = new Map<string, ReadError>()
  private merged: Array<Stored> | undefined
  private current: ReadonlyArray<LogObject> = []
  private number: number
  private previous: LogHead | undefined
  private window = 1

  constructor(archive: Archive, first: number, last: LogHead, scope: Scope.Scope, options: ReaderOptions) {
    this.archive = archive
    this.number = first
    this.last = last
    this.scope = scope
    this.options = options
    this.previous = options.after
  }

  readonly next: NextObject = Effect.gen({ self: this }, function* () {
    const number = this.number++
    const before = this.previous
    this.previous = undefined
    if (number > (this.current.at(-1)?.number ?? 0)) {
      this.current = yield* this.load(number, before)
      let bytes = 1
      for (const { changes } of this.current) for (const change of changes) bytes += encodedBytesOf(change)
      for (const { rawChanges } of this.current) bytes += rawBytesOf(rawChanges)
      const fitting = Math.floor(batchSize(yield* Memory, bytesAheadMax) / bytes)
      this.window = Math.max(1, Math.min(2 * this.window, objectsAheadMax, fitting))
    }
    const object = this.current[number - this.current[0]!.number]!
    if (before !== undefined) yield* checkSuccessor(before, object)
    this.previous = object
    return object
  })

  /** Loads the single or merged object that contains `number`, and returns its consecutive log objects. */
  private readonly load = Effect.fnUntraced({ self: this }, function* (number: number, before: LogHead | undefined) {
    if (this.merged === undefined) yield* this.list(number)
    for (;;) {
      yield* this.readAhead(number)
      const stored = this.placeOf(number)
      const found = yield* Fiber.join(yield* this.download(stored))
      if (Result.isFailure(found) && !isDamage(found.failure)) return yield* found.failure
      if (stored.isMerged) {
        if (Result.isSuccess(found)) return found.success
        this.damaged.set(stored.name, found.failure)
        this.options.onDamage?.(found.failure.message, stored)
        continue
      }
      const object = Result.getOrUndefined(found)?.[0]
      if (object !== undefined && (object.run === before?.run || object.sha256 === this.last.sha256)) return [object]
      // List again before trusting this object, because it may have been merged since the last listing. A stale writer
      // can then have created the first object of its run under the freed name (writer/mergeBlock.ts).
      yield* this.list(number)
      if (this.placeOf(number).isMerged) continue
      const lost = this.merged?.find(({ first }) => first <= number)
      const damage = lost && this.damaged.get(lost.name)
      if (damage === undefined) return yield* Effect.fromResult(found)
      const successor = yield* Fiber.join(yield* this.download(single(number + 1)))
      if (Result.isFailure(successor) && !isDamage(successor.failure)) return yield* successor.failure
      const isConfirmed = object !== undefined && Result.getOrUndefined(successor)?.[0]?.previous === object.sha256
      return isConfirmed ? [object] : yield* damage
    }
  })

  private readonly list = Effect.fnUntraced({ self: this }, function* (from: number) {
    const ranges = yield* withArchiveRetries(Stream.runCollect(Stream.take(listMerged(this.archive, from), listedMax)))
    this.merged = ranges.map((range) => ({ ...range, name: mergedName(range), isMerged: true }))
  })

  private placeOf(number: number): Stored {
    const hasIt = ({ first, last, name }: Stored) => first <= number && number <= last && !this.damaged.has(name)
    return this.merged?.find(hasIt) ?? single(number)
  }

  private readonly readAhead = Effect.fnUntraced({ self: this }, function* (from: number) {
    for (const [name, { last }] of this.downloads) if (last < from) this.downloads.delete(name)
    while ((this.merged?.[0]?.last ?? from) < from) this.merged?.shift()
    for (let [count, number] = [0, from]; count < this.window && number <= this.last.number; count++) {
      const stored = this.placeOf(number)
      yield* this.download(stored)
      number = stored.last + 1
    }
  })

  private download(stored: Stored): Effect.Effect<Download> {
    const begun = this.downloads.get(stored.name)
    if (begun !== undefined) return Effect.succeed(begun.fiber)
    return Effect.map(Effect.forkIn(Effect.result(withArchiveRetries(this.read(stored))), this.scope), (fiber) => {
      this.downloads.set(stored.name, { last: stored.last, fiber })
      return fiber
    })
  }

  private readonly read = Effect.fnUntraced({ self: this }, function* (stored: Stored) {
    const { archive, last, options } = this
    const objects = stored.isMerged
      ? yield* readMerged(archive, stored)
      : [
          options.known?.find(({ number }) => number === stored.first) ??
            (yield* readSingleObject(archive, stored.first))
        ]
    if (objects.every(({ log }) => log === last.log)) return objects
    const message = `${stored.name} and ${logName(last.number)} in ${archive.name} belong to the archives of different databases`
    return yield* new BackupError({ code: "damaged", message })
  })
}

/** Opens a reader for the objects from the number `first` up to `last`. The caller must not read beyond `last`. */
export const openLogReader = (
  archive: Archive,
  first: number,
  last: LogHead,
  options: ReaderOptions = {}
): Effect.Effect<NextObject, never, Scope.Scope> =>
  Effect.map(Effect.scope, (scope) => new LogReader(archive, first, last, scope, options).next)
