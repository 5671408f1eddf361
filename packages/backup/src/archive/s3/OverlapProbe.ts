/**
 * Detects a server that checks `If-None-Match` only when an upload begins, as SeaweedFS 4.09 does. Such a server passes
 * `checkConditions`, but a stalled upload of an old writer can replace an object of its successor.
 *
 * The probe sends several different bodies to one new name at once. The server fails the probe only if two uploads
 * succeed. The verdict is saved in the archive, unencrypted, so that it survives restarts and changes of the encryption
 * key. A failure has an object of its own, so that a late save of another process cannot replace it.
 */
import { randomUUID } from "node:crypto"
import { Clock, Effect, Stream } from "effect"
import { ArchiveError, type OverlapCheck } from "../Archive.ts"
import { joinChunks } from "../chunks.ts"
import type { Bucket } from "./Bucket.ts"
import { deleteObject } from "./deleteObject.ts"
import { download } from "./download.ts"
import { listModifiedTimes } from "./lists.ts"
import { isTaken, isThrottled } from "./refusals.ts"
import { putRequest } from "./upload.ts"

const verdictName = ".probe-overlap"
/** Holds "passed" or the number of an attempt. Releases up to 0.13 keep these under `verdictName` too. */
const progressName = ".probe-progress"
const uploadPrefix = `${verdictName}-`
const uploads = 4
/** The size of each upload. It is large enough for the uploads to overlap, and below nginx's default limit of 1 MiB. */
const uploadBytes = 500_000
/**
 * The probe runs up to `roundsMax` rounds within `repeatWithinMs`, because a fast server can finish one upload before
 * the next begins.
 */
const roundsMax = 3
const repeatWithinMs = 1_000
/**
 * The maximum number of starts that attempt a probe. On a slow link, a short-lived program never completes a probe, and
 * must not pay for another attempt at each start.
 */
const attemptsMax = 3
/** An interrupted probe waits only this long for the deletion of its object. */
const cleanUpMsMax = 1_000

const finding = 'accepted two overlapping uploads to one name, although both had the condition "If-None-Match: *"'

/**
 * Logs a failed request at debug level. Such a failure says nothing about conditional writes, and the backup's own
 * requests report an unreachable archive.
 */
const logFailure = ({ message }: { readonly message: string }) =>
  Effect.logDebug(`the check of overlapping uploads is incomplete: ${message}`)

export class OverlapProbe implements OverlapCheck {
  uploadMs = 0
  private readonly bucket: Bucket
  /**
   * The result of the probe. "failed" is final, because a writer that probed again at each retry would eventually miss
   * the race and pass.
   */
  private verdict: "passed" | "failed" | undefined
  private isSaved = false
  private hasProbed = false
  /** The number of probes in earlier starts that ended without a verdict. */
  private attempts = 0

  constructor(bucket: Bucket) {
    this.bucket = bucket
  }

  readonly checkNew = Effect.fnUntraced({ self: this }, function* (waitMsMax: number) {
    if (!this.hasProbed) yield* Effect.timeoutOption(this.probe(), waitMsMax)
    if (this.verdict !== "failed") return
    return yield* new ArchiveError({
      reason: "unsupported",
      message: `${this.bucket.settings.name} ${finding}. A continuous backup needs a server with atomic conditional writes. Upgrade or replace the server, and restart this program`
    })
  })

  readonly checkExisting = Effect.gen({ self: this }, function* () {
    if (this.verdict === undefined) yield* this.load()
    if (this.verdict === undefined && this.attempts < attemptsMax) {
      // Record the attempt first. If the credentials do not allow that, the probe is skipped, since its verdict could
      // not be saved either.
      yield* this.save(`attempt ${this.attempts + 1}`)
      yield* this.probe()
    }
    if (this.verdict === undefined || this.isSaved) return
    yield* this.save(this.verdict)
    // Let the deletion of the failure start a new series of attempts.
    if (this.verdict === "failed") yield* deleteObject(this.bucket, progressName)
    this.isSaved = true
  }).pipe(Effect.catch(logFailure))

  /**
   * Deletes the objects that earlier probes have left. The cleanup of an interrupted probe can time out, or run before
   * an upload has ended. A killed process does no cleanup at all.
   */
  readonly removeLeftovers = Effect.fnUntraced({ self: this }, function* (ageMs: number) {
    const latestMs = (yield* Clock.currentTimeMillis) - ageMs
    yield* Stream.runForEach(listModifiedTimes(this.bucket, uploadPrefix), ({ modifiedMs, name }) =>
      modifiedMs <= latestMs ? deleteObject(this.bucket, name) : Effect.void
    )
  })

  warning(): string | undefined {
    if (this.verdict !== "failed") return undefined
    return `${this.bucket.settings.name} ${finding}. A takeover by another writer can therefore damage the backup. Upgrade or replace the server. Then delete ${verdictName} in the archive, and restart to check again`
  }

  /** Saves the verdict or the number of the attempt. The write is unconditional, so that it replaces an earlier attempt. */
  private save(text: string) {
    return this.bucket.send(putRequest(this.bucket, text === "failed" ? verdictName : progressName, Buffer.from(text)))
  }

  private readonly read = Effect.fnUntraced({ self: this }, function* (name: string) {
    const pieces = yield* download(this.bucket, name)
    return pieces && new TextDecoder().decode(yield* joinChunks(pieces))
  })

  private readonly load = Effect.fnUntraced(
    { self: this },
    function* () {
      const saved = yield* this.read(verdictName)
      const text = saved === "failed" ? saved : ((yield* this.read(progressName)) ?? saved)
      this.attempts = Number(text?.match(/^attempt (\d+)$/)?.[1] ?? 0)
      if (text !== "passed" && text !== "failed") return
      this.verdict = text
      this.isSaved = true
    },
    Effect.scoped
  )

  private readonly probe = Effect.fnUntraced(
    { self: this },
    function* () {
      this.hasProbed = true
      const clock = yield* Clock.Clock
      const startNs = clock.monotonicTimeNanosUnsafe()
      const elapsedMs = (): number => Number(clock.monotonicTimeNanosUnsafe() - startNs) / 1e6
      yield* Effect.addFinalizer(() =>
        Effect.sync(() => {
          this.uploadMs += elapsedMs()
        })
      )
      for (let round = 0; round < roundsMax; round++) {
        const { created, refused } = yield* this.sendRound()
        const hasOneWinner = created === 1 && refused === uploads - 1
        if (!hasOneWinner || elapsedMs() >= repeatWithinMs) return
      }
    },
    Effect.scoped
  )

  /**
   * Sends one round of concurrent uploads, and sets the verdict. It stays undecided if all uploads were throttled, or
   * if an upload failed and no two succeeded.
   */
  private readonly sendRound = Effect.fnUntraced({ self: this }, function* () {
    const { bucket } = this
    // Use a unique name. With a shared name, the cleanup of another process could delete the object between two
    // uploads.
    const name = uploadPrefix + randomUUID()
    const counts = { created: 0, refused: 0, throttled: 0 }
    const send = Effect.fnUntraced({ self: this }, function* (body: Uint8Array) {
      const request = putRequest(bucket, name, body)
      const outcome = yield* bucket.send<keyof typeof counts>({
        ...request,
        headers: { ...request.headers, "if-none-match": "*" },
        // Treat these responses as final instead of retrying, because a retry would not overlap with any other upload.
        onRefusal: (status, code) => {
          if (isThrottled(status, code)) return "throttled"
          return isTaken(status, code) || status === 409 || status === 413 ? "refused" : undefined
        }
      })
      counts[outcome]++
      if (counts.created > 1) this.verdict = "failed"
    })
    const bodies = Array.from({ length: uploads }, (_, index) => Buffer.alloc(uploadBytes, index))
    const cleanUp = Effect.catch(deleteObject(bucket, name), logFailure)
    yield* Effect.gen({ self: this }, function* () {
      yield* Effect.forEach(bodies, (body) => Effect.catch(send(body), logFailure), { concurrency: uploads })
      const { created, refused, throttled } = counts
      if (created + refused + throttled === uploads && throttled < uploads) this.verdict ??= "passed"
      yield* cleanUp
    }).pipe(Effect.onInterrupt(() => Effect.asVoid(Effect.timeoutOption(Effect.interruptible(cleanUp), cleanUpMsMax))))
    return counts
  })
}
