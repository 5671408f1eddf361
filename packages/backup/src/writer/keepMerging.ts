/**
 * Merges the log behind its writer, one block of numbers after the other. The archive alone shows how far that has come, so a
 * container continues the work of the one before.
 */
import { Effect, Option, Stream } from "effect"
import { listMerged, mergedObjectsMax } from "../log/mergedObjects.ts"
import type { LogAppender, WriterParts } from "./LogAppender.ts"
import { checkCredentials, type MergeMemory, mergeBlock } from "./mergeBlock.ts"
import { isFinal } from "./WriterError.ts"

/** The newest objects stay single, because followers and the search for the last object look there. */
const newestObjects = 16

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
  state.owesMerge = () => created === 0 && isDue()

  const resume = Effect.gen(function* () {
    for (const from of [Math.max(0, log.last.number - 3 * size), 0]) {
      const newest = yield* Stream.runLast(listMerged(archive, from))
      // A kill may have interrupted the work on that block.
      if (Option.isSome(newest)) return startOfBlock(newest.value.last)
    }
    return 1
  })
  yield* state.waitUntil(isDue, Number.POSITIVE_INFINITY)
  next = yield* state.retrying("merge", resume, isFinal)
  for (const memory: MergeMemory = {}; ; ) {
    state.wake()
    yield* state.waitUntil(isDue, Number.POSITIVE_INFINITY)
    const block = nextBlock()
    // Credentials may allow only the folders of bases and of single objects. The backup is complete without merged ones.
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
