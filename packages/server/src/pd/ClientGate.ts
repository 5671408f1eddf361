/**
 * Keeps clients out of a starting cluster until it has checked or restored the archive of its backup.
 *
 * A closed gate refuses only the lookups by key. It answers UNAVAILABLE, which clients of all kinds retry. Stores still get
 * timestamps, ids and regions by id. They refuse the clients that have cached regions (StoreAdmission.ts).
 * The gate prevents mistakes, and is no protection against a hostile client.
 */
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import type { pdpb } from "@reefkv/wire"
import { RESTORE_CALLER_ID } from "@reefkv/wire"
import { Context, Effect, Option, Schema } from "effect"

export interface ClientGate {
  /** Returns the message for clients while the gate is closed, and undefined while it is open. */
  whyClosed(): string | undefined
  /** Why a store that has started may not serve yet. A new leader may not know that, although its gate is open. */
  whyWithheld?(): string | undefined
  /** Why the scheduler is not ready. It is ready until a store asks, because stores may be started only after that. */
  whyUnready?(): string | undefined
  onStoreAsks?(): void
  onRestoreEnds?(): void
}

export const ClientGate = Context.Reference<ClientGate>("@reefkv/server/ClientGate", {
  defaultValue: () => ({ whyClosed: () => undefined })
})

/** Returns why the gate refuses this caller, or undefined if it does not. */
export const whyKeptOut = (gate: ClientGate, header: pdpb.RequestHeader | undefined): string | undefined =>
  header?.callerId === RESTORE_CALLER_ID ? undefined : gate.whyClosed()

export const throughGate = <A>(
  gate: ClientGate,
  header: pdpb.RequestHeader | undefined,
  lookup: Effect.Effect<A, SchedulerError>
): Effect.Effect<A, SchedulerError> => {
  const why = whyKeptOut(gate, header)
  return why === undefined ? lookup : Effect.fail(schedulerError("unavailable", why))
}

const isAutomatic = Schema.is(Schema.Struct({ isAutomatic: Schema.Literal(true) }))
const parseJson = Schema.decodeUnknownOption(Schema.fromJsonString(Schema.Unknown))

/**
 * Lists the names of records without the mark of the restore that has closed the gate. A client that saw the mark would
 * refuse its calls, instead of waiting at the gate.
 */
export const withoutOwnMark = (records: ReadonlyArray<pdpb.BackupRecord>): Array<pdpb.BackupRecord> =>
  records.filter(({ text }) => !Option.exists(parseJson(text), isAutomatic)).map(({ name }) => ({ name, text: "" }))
