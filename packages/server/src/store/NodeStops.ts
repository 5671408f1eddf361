/**
 * A store's part in the stop of a node with a continuous backup: `backuppb.Backup/NoteStop`. The protocol is described in
 * `stopWithBackup.ts` of @reefkv/node.
 *
 * Invariant: while `isSealed` is true, this store has admitted no write since a flush of the backup that covered all
 * stores. Writes are admitted again when the stopped nodes have returned, or when their notes have expired and the
 * scheduler answers. A store without a quorum therefore stays sealed, and its own node can later exit with 0.
 * After a stop of all writes the store also needs a new admission, because the archive may have been closed.
 */
import type { Storage } from "@reefkv/storage"
import { backuppb } from "@reefkv/wire"
import { Clock, Effect, Latch, type Scope } from "effect"
import type { StoreAdmission } from "./StoreAdmission.ts"

const { NoteStopResponse, StopStep } = backuppb

/**
 * A note expires after this time, unless its node repeats it. It is longer than the lease for which a scheduler without
 * a quorum still answers.
 */
export const stopNoteMs = 5_000
const checkEveryMs = 250
const notesMax = 1_024

interface Note {
  readonly untilMs: number
  /** The highest `StopStep` so far. */
  readonly step: number
}

export type NoteStop = (request: backuppb.NoteStopRequest) => Effect.Effect<backuppb.NoteStopResponse>

/** `askScheduler` succeeds only if the scheduler has a leader. */
export const makeNodeStops = Effect.fnUntraced(function* (
  writeStop: Storage["writeStop"],
  askScheduler: Effect.Effect<unknown, unknown>,
  admission: StoreAdmission
): Effect.fn.Return<NoteStop, never, Scope.Scope> {
  const clock = yield* Clock.Clock
  const nowMs = () => Number(clock.monotonicTimeNanosUnsafe()) / 1e6
  const notes = new Map<string, Note>()
  const isStopped = Latch.makeUnsafe(false)
  let isSealed = false
  let stopId = 0
  const isHeld = (): boolean =>
    [...notes.values()].some(({ step, untilMs }) => step > StopStep.Leave && untilMs > nowMs())
  const admitUnlessHeld = (): void => {
    if (isHeld()) return
    for (const [node, { step }] of notes) if (step > StopStep.Leave) notes.delete(node)
    if (stopId !== 0) admission.withhold()
    isSealed = false
    stopId = 0
    writeStop.level = "none"
    isStopped.closeUnsafe()
  }
  const check = Effect.gen(function* () {
    yield* isStopped.await
    yield* Effect.sleep(checkEveryMs)
    if (!isHeld() && (yield* Effect.isSuccess(Effect.timeout(askScheduler, stopNoteMs)))) admitUnlessHeld()
  })
  yield* Effect.forkScoped(Effect.forever(check))

  return Effect.fnUntraced(function* ({ node, step, stopId: namedId }) {
    const before = notes.get(node)?.step ?? StopStep.Ask
    if (step === StopStep.Return) {
      notes.delete(node)
      isSealed = false
      admitUnlessHeld()
    } else if (step > StopStep.Return) {
      // A step never goes back, because a request can arrive late.
      const reached = Math.max(step, before)
      notes.delete(node)
      notes.set(node, { step: reached, untilMs: nowMs() + stopNoteMs })
      for (const oldest of notes.keys()) if (notes.size > notesMax) notes.delete(oldest)
      if (reached > StopStep.Leave) {
        writeStop.level = reached > StopStep.StopNew || writeStop.level === "all" ? "all" : "new"
        // The time makes the id differ from those of earlier periods, also across a restart.
        if (writeStop.level === "all") stopId ||= clock.currentTimeMillisUnsafe() + 1
        isStopped.openUnsafe()
        yield* writeStop.idle
      }
      if (step === StopStep.Seal && namedId !== 0 && namedId === stopId) isSealed = true
    }
    const leaving = [...notes].flatMap(([address, { untilMs }]) => (untilMs > nowMs() ? address : []))
    const isWithheld = stopId !== 0 || admission.whyWithheld() !== undefined
    return NoteStopResponse.create({ leaving, isSealed, stopId, isWithheld })
  })
})
