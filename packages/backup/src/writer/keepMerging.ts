/**
 * Merges the older objects of the log in the background, one block of consecutive numbers at a time. The progress is
 * derived from the archive alone, so a new container continues the work of its predecessor.
 */
import { Effect, Option, Stream } from "effect"
import { isDamage } from "../common/BackupError.ts"
import { listMerged, mergedObjectsMax } from "../log/mergedObjects.ts"
import { readLogObject } from "../log/readLog.ts"
import type { LogAppender, WriterParts } from "./LogAppender.ts"
import { checkCredentials, type MergeMemory, mergeBlock } from "./mergeBlock.ts"
import { isFinal } from "./WriterError.ts"

/**
 * This many of the newest objects are never merged, because followers and the search for the last object look for
 * single objects there.
 */
const newestObjects = 16
/**
 * A holder merges only objects that are at least this old, because a burst of durable commits could otherwise create and
 * delete an object between two polls of a standby (handover/LogPoller.ts).
 */
export const unmergedMsMin = 6_000

export const keepMerging = Effect.fnUntraced(function* ({ archive, state }: WriterParts, log: LogAppender) {
  const size = state.options.objectsPerMerge ?? mergedObjectsMax
  const startOfBlock = (number: number): number => number - ((number - 1) % size)
  let next = 1
  const nextBlock = () => {
    const first = Math.max(next, log.bases[0]?.firstLog ?? log.last.number)
    return { first, last: startOfBlock(first) + size - 1 }
  }
  const isDue = (): boolean => log.hasWritten && nextBlock().last + Math.min(size, newestObjects) <= log.last.number
  let created = 0
  let isTooNew = false
  state.owesMerge = () => created === 0 && !isTooNew && isDue()

  // Measure the age in the running time of the writers, which no clock can make too long. The object after the block
  // was made when the whole block existed. If that object cannot be read, the block counts as new.
  const awaitAge = Effect.fnUntraced(function* (after: number) {
    const read = Effect.catchIf(
      readLogObject(archive, after),
      (error) => isDamage(error) || error.reason === "wrong-key",
      () => Effect.succeed({ ranMs: log.ranMs })
    )
    const { ranMs = 0 } = yield* state.retrying("merge", read, isFinal)
    const restMs = (state.options.unmergedMs ?? unmergedMsMin) - Math.max(0, log.ranMs - ranMs)
    if (restMs <= 0) return
    isTooNew = true
    state.wake()
    yield* Effect.sleep(restMs)
    isTooNew = false
  })

  const resume = Effect.gen(function* () {
    for (const from of [Math.max(0, log.last.number - 3 * size), 0]) {
      const newest = yield* Stream.runLast(listMerged(archive, from))
      // Resume with the last merged block itself, because the process may have been killed before it finished that
      // block.
      if (Option.isSome(newest)) return startOfBlock(newest.value.last)
    }
    return 1
  })
  yield* state.waitUntil(isDue, Number.POSITIVE_INFINITY)
  next = yield* state.retrying("merge", resume, isFinal)
  for (const memory: MergeMemory = {}; ;) {
    state.wake()
    yield* state.waitUntil(isDue, Number.POSITIVE_INFINITY)
    const block = nextBlock()
    if (state.options.tenure !== undefined) yield* awaitAge(block.last + 1)
    // Only warn if the merge is denied. Credentials may allow only the folders of bases and of single objects, and the
    // backup is complete without merged objects.
    const attempt = Effect.catchIf(
      mergeBlock(archive, log, block, memory),
      (error) => error._tag === "ArchiveError" && error.reason === "denied",
      ({ message }) =>
        Effect.andThen(
          checkCredentials(archive),
          Effect.as(Effect.logWarning(`the backup cannot merge its log: ${message}`), 0)
        )
    )
    created += yield* state.retrying("merge", attempt, isFinal)
    next = block.last + 1
  }
})
