/**
 * The dashboard's route that changes a queue. A change keeps running after its request has ended, because resending or
 * discarding all dead letters can take minutes.
 */
import { Effect, Fiber, Option, Result, Schema, type Scope } from "effect"
import type { QueueChange } from "../contract/collections.ts"
import { jsonBody, type Route, refuse } from "../port/Routes.ts"
import { type BrowseFailure, type Collections, refusalOf } from "./collectionRoutes.ts"
import { compact } from "./compact.ts"

/**
 * If a change is still running after this time, its request gets status 202. The time is shorter than the timeouts of
 * the page and of the port.
 */
const answerMsMax = 20_000
const changesAtOnceMax = 16

const purgeFields = {
  queue: Schema.String,
  count: Schema.Int.check(Schema.isGreaterThanOrEqualTo(0)),
  sentBeforeMs: Schema.optionalKey(Schema.Finite)
}
const PurgedState = Schema.Literals(["waiting", "delayed"])

const ChangeBody = Schema.Union([
  // Each action is a separate member of the union, so that a validation error names only the fields of the requested
  // action.
  ...(["pause", "resume", "resendAll", "discardAll"] as const).map((action) =>
    Schema.Struct({ action: Schema.Literal(action), queue: Schema.String })
  ),
  ...(["resend", "discard"] as const).map((action) =>
    Schema.Struct({
      action: Schema.Literal(action),
      queue: Schema.String,
      id: Schema.NonEmptyString,
      position: Schema.optionalKey(Schema.String.check(Schema.isPattern(/^(?:[0-9a-f]{2})+$/i)))
    })
  ),
  ...(["runNow", "cancel"] as const).map((action) =>
    Schema.Struct({ action: Schema.Literal(action), queue: Schema.String, id: Schema.NonEmptyString })
  ),
  Schema.Struct({ action: Schema.Literal("purge"), state: PurgedState, ...purgeFields }),
  Schema.Struct({
    action: Schema.Literal("purgeGroup"),
    group: Schema.NonEmptyString,
    state: Schema.optionalKey(PurgedState),
    ...purgeFields
  })
])

/** Rejects unknown fields. Otherwise a `discardAll` with an `id` would delete all dead letters. */
const decodeChange = Schema.decodeUnknownResult(ChangeBody, { onExcessProperty: "error" })

export const makeQueueChanges = Effect.fnUntraced(function* (
  collections: Effect.Effect<Collections, BrowseFailure>
): Effect.fn.Return<ReadonlyArray<Route>, never, Scope.Scope> {
  const scope = yield* Effect.scope
  const running = new Set<QueueChange>()
  const isOfAll = ({ action }: QueueChange): boolean => action === "resendAll" || action === "discardAll"

  const start = Effect.fnUntraced(function* (change: QueueChange, run: NonNullable<Collections["changeQueue"]>) {
    if (running.size >= changesAtOnceMax)
      return yield* refuse(503, `${changesAtOnceMax} changes are running; try again`)
    if (isOfAll(change) && [...running].some((other) => other.queue === change.queue && isOfAll(other))) {
      return yield* refuse(409, `the dead letters of ${change.queue} are still being resent or discarded`)
    }
    if (
      change.action === "purge" &&
      [...running].some(({ action, queue }) => queue === change.queue && action === "purge")
    ) {
      return yield* refuse(409, `${change.queue} is still being purged`)
    }
    running.add(change)
    const fiber = yield* Effect.forkIn(run(change), scope)
    fiber.addObserver(() => running.delete(change))
    return fiber
  }, Effect.uninterruptible)

  const handler: Route["handler"] = Effect.fnUntraced(function* (request) {
    const decoded = decodeChange(yield* jsonBody(request))
    if (Result.isFailure(decoded)) return yield* refuse(400, decoded.failure.message)
    const change = decoded.success
    const { changeQueue } = yield* collections
    if (changeQueue === undefined) return yield* refuse(501, "this scheduler's client changes no queues")
    const fiber = yield* start(change, changeQueue)
    const logFailure = Effect.catch(Fiber.join(fiber), ({ message }) =>
      Effect.logWarning(`${change.action} of the queue ${JSON.stringify(change.queue)} has failed: ${message}`)
    )
    const leave = Effect.forkIn(logFailure, scope)
    const done = yield* Effect.onInterrupt(Effect.timeoutOption(Fiber.join(fiber), answerMsMax), () => leave)
    if (Option.isSome(done)) return compact(done.value)
    yield* leave
    return { ...compact({ text: "This takes longer, and goes on in the background. Refresh to see it." }), status: 202 }
  }, Effect.mapError(refusalOf))

  return [
    /**
     * Changes `queue`. The `action` is `pause`, `resume`, `resendAll` or `discardAll`, or `resend` or `discard` with the `id`
     * of a dead letter, `runNow` with that of a delayed message, or `purge` with a `state` and the highest `count`.
     * `cancel` takes the `id` of a waiting or delayed message, and `purgeGroup` a `group` and the highest `count`.
     * Status 202 means that the change goes on.
     */
    { method: "POST", path: "/dashboard/api/queues", handler }
  ]
})
