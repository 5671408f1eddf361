/**
 * An in-memory archive that can fail like an archive behind a network. It uses Effect's Random and Clock, so a
 * simulation can reproduce its faults.
 */
import { Effect, Option, Random, Stream } from "effect"
import {
  type Archive,
  ArchiveError,
  type Chunks,
  checkName,
  checkPrefix,
  compareNames,
  isHidden,
  type ListedObject
} from "./Archive.ts"
import { chunksOf, joinChunks } from "./chunks.ts"

/**
 * The faults to inject. Each rate is a probability per request. Each piece of a read counts as a request, and so does
 * each page of a listing.
 */
interface ArchiveFaults {
  /** If true, every request fails. */
  isAway: boolean
  /** The probability that a request fails without taking effect. */
  failureRate: number
  /**
   * The probability that a request takes effect but its response is lost. It then fails, or is executed a second time
   * as by a retry, so that a creation answers "exists".
   */
  lostAnswerRate: number
  /**
   * The probability that a request fails but still takes effect up to `lateMsMax` later, like a request that was
   * delayed in the network.
   */
  lateRate: number
  lateMsMax: number
  /** A request waits up to this time before its effect, and again before its answer. */
  delayMsMax: number
  /** If true, `create` overwrites objects, like a server without conditional writes. */
  ignoresConditions: boolean
}

export interface MemoryArchive extends Archive {
  /** A test may change the objects and the faults at any time. */
  readonly objects: Map<string, Uint8Array>
  readonly faults: ArchiveFaults
  /** The number of requests so far, including failed requests. */
  readonly requests: Record<"create" | "read" | "list" | "delete", number>
}

export interface MemoryArchiveOptions extends Partial<ArchiveFaults> {
  readonly name?: string
  /** The stored objects. Archives that share this map act as clients of the same archive, each with its own faults. */
  readonly objects?: Map<string, Uint8Array>
  readonly pageObjects?: number
  readonly pieceBytes?: number
}

const happens = (rate: number): Effect.Effect<boolean> =>
  rate === 0 ? Effect.succeed(false) : Effect.map(Random.next, (drawn) => drawn < rate)

const waitUpTo = (ms: number): Effect.Effect<void> =>
  ms === 0 ? Effect.void : Effect.flatMap(Random.nextIntBetween(0, ms), Effect.sleep)

export const makeMemoryArchive = ({
  name: archiveName = "memory",
  objects = new Map(),
  pageObjects = 1000,
  pieceBytes = 64 * 1024,
  ...given
}: MemoryArchiveOptions = {}): MemoryArchive => {
  const faults: ArchiveFaults = {
    isAway: false,
    failureRate: 0,
    lostAnswerRate: 0,
    lateRate: 0,
    lateMsMax: 5000,
    delayMsMax: 0,
    ignoresConditions: false,
    ...given
  }
  const requests = { create: 0, read: 0, list: 0, delete: 0 }
  const unreachable = (why: string) => new ArchiveError({ reason: "unreachable", message: `${archiveName}: ${why}` })

  const request = Effect.fnUntraced(function* <A>(perform: () => A) {
    yield* waitUpTo(faults.delayMsMax)
    if (faults.isAway) return yield* unreachable("the archive is away")
    if (yield* happens(faults.failureRate)) return yield* unreachable("the request failed")
    if (yield* happens(faults.lateRate)) {
      // Detach the delayed effect, because a request in the network outlives its caller.
      yield* Effect.forkDetach(Effect.map(waitUpTo(faults.lateMsMax), perform))
      return yield* unreachable("the request timed out")
    }
    const answer = perform()
    yield* waitUpTo(faults.delayMsMax)
    if (!(yield* happens(faults.lostAnswerRate))) return answer
    return (yield* Random.nextBoolean) ? perform() : yield* unreachable("the answer was lost")
  })

  const piecesOf = (content: Uint8Array): Chunks<ArchiveError> => {
    let at = 0
    const next = Effect.map(
      request(() => Buffer.from(content.subarray(at, at + pieceBytes))),
      (piece) => {
        at += piece.length
        return piece
      }
    )
    return Effect.suspend(() => (at < content.length ? next : Effect.undefined))
  }

  const page = (prefix: string, after: string): Array<ListedObject> =>
    [...objects]
      .filter(([name]) => name.startsWith(prefix) && !isHidden(name) && compareNames(name, after) > 0)
      .sort(([a], [b]) => compareNames(a, b))
      .slice(0, pageObjects)
      .map(([name, content]) => ({ name, bytes: content.length }))

  return {
    name: archiveName,
    objects,
    faults,
    requests,
    create: Effect.fnUntraced(function* <E>(name: string, content: Uint8Array | Chunks<E>) {
      yield* checkName(archiveName, name)
      const whole = yield* joinChunks(chunksOf(content))
      requests.create++
      return yield* request(() => {
        if (objects.has(name) && !faults.ignoresConditions) return "exists" as const
        objects.set(name, whole)
        return "created" as const
      })
    }),
    read: Effect.fnUntraced(function* (name) {
      yield* checkName(archiveName, name)
      requests.read++
      const content = yield* request(() => objects.get(name))
      return content && piecesOf(content)
    }),
    list: (prefix, options) =>
      Stream.paginate(
        options?.after ?? "",
        Effect.fnUntraced(function* (after) {
          yield* checkPrefix(archiveName, prefix)
          requests.list++
          const found = yield* request(() => page(prefix, after))
          // Like a folder, omit the objects that were deleted since their names were read, but add no new ones.
          return [
            found.filter(({ name }) => objects.has(name)),
            Option.fromUndefinedOr(found[pageObjects - 1]?.name)
          ] as const
        })
      ).pipe(Stream.take(options?.limit ?? Infinity)),
    delete: Effect.fnUntraced(function* (name) {
      yield* checkName(archiveName, name)
      requests.delete++
      yield* request(() => objects.delete(name))
    }),
    removeUnfinished: (prefix) => checkPrefix(archiveName, prefix)
  }
}
