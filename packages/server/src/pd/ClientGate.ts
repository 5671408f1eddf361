/**
 * Keeps clients out of a new cluster until its restore is complete.
 *
 * Every client must look up the region of a key before it can reach a store, and the clients of a new cluster have no cached
 * regions. So a closed gate refuses only the lookups by key. It answers UNAVAILABLE, which clients of all kinds retry. Stores
 * still get timestamps, ids and regions by id. The gate prevents mistakes, and is no protection against a hostile client.
 */
import { type SchedulerError, schedulerError } from "@reefkv/scheduler"
import type { pdpb } from "@reefkv/wire"
import { RESTORE_CALLER_ID } from "@reefkv/wire"
import { Context, Effect, Option, Schema } from "effect"

export interface ClientGate {
  /** Returns the message for clients while the gate is closed, and undefined while it is open. */
  whyClosed(): string | undefined
}

export const ClientGate = Context.Reference<ClientGate>("@reefkv/server/ClientGate", {
  defaultValue: () => ({ whyClosed: () => undefined })
})

export const throughGate = <A>(
  gate: ClientGate,
  header: pdpb.RequestHeader | undefined,
  lookup: Effect.Effect<A, SchedulerError>
): Effect.Effect<A, SchedulerError> => {
  const why = header?.callerId === RESTORE_CALLER_ID ? undefined : gate.whyClosed()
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
