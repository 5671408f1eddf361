/** Carries out an action on a queue that a user has requested in `ctl` or the dashboard, and describes the outcome. */
import { type Clients, KvError, makeKv } from "@reefkv/client"
import {
  checkQueue,
  deadLetterAt,
  deadLettersWith,
  generatedId,
  hasDeadLetters,
  messageAt,
  shown
} from "@reefkv/database"
import type { QueueChange, QueueChanged } from "@reefkv/server"
import { fromHex } from "@reefkv/wire"
import { Effect, Option, Schema, Stream } from "effect"

class QueueRefusal extends Schema.TaggedError<QueueRefusal>()("QueueRefusal", {
  /** `not-found`, `in-use`, or the reason of the library's error. */
  reason: Schema.String,
  message: Schema.String
}) {}

export interface QueueTarget {
  readonly clients: Clients
  readonly isEmbedded: boolean
}

/** A change that only `ctl` offers. */
interface DiscardGroup {
  readonly action: "discardGroup"
  readonly queue: string
  readonly group: string
}

const call = <A>(run: () => Promise<A>): Effect.Effect<A, KvError | QueueRefusal> =>
  Effect.tryPromise({
    try: run,
    catch: (error) => {
      if (error instanceof KvError) return error
      const { message = error, reason = "internal" }: Record<string, unknown> = Object(error)
      return new QueueRefusal({ reason: String(reason), message: String(message) })
    }
  })

const counted = (count: number, noun: string): string =>
  `${count.toLocaleString("en")} ${noun}${count === 1 ? "" : "s"}`

/** Says why `cancel` has deleted nothing. */
const whyNotCancelled = Effect.fnUntraced(function* ({ txn }: Clients, queue: string, id: string) {
  const found = yield* messageAt(txn.snapshot(), queue, id).pipe(
    // The search for the message is bounded, and fails beyond its limit. Treat that as not found: the message for that
    // case is also true of a message beyond the limit.
    Effect.catchIf(
      ({ reason }) => reason === "invalid-argument",
      () => Effect.undefined
    )
  )
  const subject = `the message ${shown(id)} of ${queue}`
  if (found === undefined) {
    const message = `there is no waiting or delayed message ${shown(id)} in ${queue}; it may have started, or be done or cancelled`
    return new QueueRefusal({ reason: "not-found", message })
  }
  const message =
    found.state === "dead"
      ? `${subject} is a dead letter, so it was not cancelled; discard it instead`
      : found.state === "running"
        ? `${subject} is running, so it was not cancelled; if its attempt fails, you can cancel the retry`
        : `${subject} was not cancelled, because it was running or not yet sent; try again`
  return new QueueRefusal({ reason: "in-use", message })
})

export const changeQueue = Effect.fnUntraced(function* (
  { clients, isEmbedded }: QueueTarget,
  change: QueueChange | DiscardGroup
) {
  const { queue } = change
  const { txn } = clients
  // Check that the name belongs to a queue. A mistyped name must not create a new queue, and a collection must not get
  // the rows of a queue.
  yield* checkQueue(txn.snapshot(), queue)
  // Load the database library only here, because most runs of the program change no queue.
  const { openQueueControl } = yield* call(() => import("./openQueueControl.ts"))
  const control = yield* Effect.acquireRelease(
    // Give the store a close function that does nothing, because the caller closes the clients.
    call(() => openQueueControl({ store: makeKv(clients, async () => {}), isEmbedded }, queue)),
    (opened) => Effect.promise(() => opened.close())
  )
  const changed = (count: number | boolean, text: string): QueueChanged => ({ count: Number(count), text })
  switch (change.action) {
    case "pause": {
      const isNew = yield* call(() => control.pause())
      return changed(
        isNew,
        isNew ? `Paused ${shown(queue)}. Running jobs finish.` : `${shown(queue)} is already paused.`
      )
    }
    case "resume": {
      const isNew = yield* call(() => control.resume())
      return changed(isNew, isNew ? `Resumed ${shown(queue)}.` : `${shown(queue)} is not paused.`)
    }
    case "purge":
    case "purgeGroup": {
      const { count: limit, sentBeforeMs, state } = change
      const options = {
        limit,
        ...(state !== undefined && { state }),
        ...(sentBeforeMs !== undefined && { sentBefore: new Date(sentBeforeMs) })
      }
      const count = yield* call(() =>
        change.action === "purge" ? control.purge(options) : control.purgeGroup(change.group, options)
      )
      const owner = change.action === "purge" ? shown(queue) : `the group ${shown(change.group)} of ${shown(queue)}`
      return changed(count, `Purged ${counted(count, state ? `${state} message` : "message")} of ${owner}.`)
    }
    case "cancel": {
      const { id } = change
      if (yield* call(() => control.cancel(id))) return changed(1, `Cancelled ${shown(id)} of ${shown(queue)}.`)
      return yield* yield* whyNotCancelled(clients, queue, id)
    }
    case "runNow": {
      const { id } = change
      if (yield* call(() => control.runNow(id)))
        return changed(1, `The message ${shown(id)} of ${shown(queue)} is due now.`)
      const message = `there is no delayed message ${shown(id)} in ${queue}; it may be due, running or done`
      return yield* new QueueRefusal({ reason: "not-found", message })
    }
    case "discardAll": {
      const count = yield* call(() => control.discardAll())
      return changed(count, `Discarded ${counted(count, "dead letter")} of ${shown(queue)}.`)
    }
    case "discardGroup": {
      const { group } = change
      const count = yield* call(() => control.discardGroup(group))
      return changed(
        count,
        `Discarded ${counted(count, "dead letter")} of the group ${shown(group)} of ${shown(queue)}.`
      )
    }
    case "resendAll": {
      const count = yield* call(() => control.resendAll())
      const rest = (yield* hasDeadLetters(txn.snapshot(), queue))
        ? " Some dead letters are left: their ids are in use, or they have failed since."
        : ""
      return changed(count, `Resent ${counted(count, "dead letter")} of ${shown(queue)}.${rest}`)
    }
    case "resend":
    case "discard": {
      const { action, id, position } = change
      const find = Effect.suspend(() =>
        position === undefined
          ? Effect.map(Stream.runHead(deadLettersWith(txn.snapshot(), queue, id)), Option.getOrUndefined)
          : deadLetterAt(txn.snapshot(), queue, id, fromHex(position))
      )
      const missing = new QueueRefusal({
        reason: "not-found",
        message: `there is no dead letter ${shown(id)} in ${queue}; it may be resent or discarded`
      })
      // Several dead letters can have the same id from the program. If a position is given, use the generated id
      // instead, which identifies exactly the dead letter that the user has selected.
      const serial = position === undefined ? undefined : ((yield* find)?.serial ?? (yield* missing))
      if (yield* call(() => control[action](serial === undefined ? id : generatedId(serial)))) {
        return changed(1, `${action === "resend" ? "Resent" : "Discarded"} ${shown(id)} of ${shown(queue)}.`)
      }
      if (action === "discard" || (yield* find) === undefined) return yield* missing
      const message = `another message of ${queue} is using the id ${shown(id)}, so the dead letter was not resent`
      return yield* new QueueRefusal({ reason: "in-use", message })
    }
  }
}, Effect.scoped)
