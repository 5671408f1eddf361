/** What a database remembers of its handovers, in the record `log/handover`. */
import { handoverRecordName } from "@reefkv/embedded"
import { Effect, Option, Schema } from "effect"
import { BackupError } from "../common/BackupError.ts"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import { cleanTsOf, decodeRestored } from "../writer/takeover.ts"

const Position = Schema.Struct({
  /** The database has the archive's state at this timestamp. */
  ts: Schema.BigIntFromString,
  /** The number of a log object whose timeline can restore that state, or 0 for the empty state. */
  number: Schema.Int,
  /** The checksum of that object. A restore and release 0.12 do not record it. */
  sha256: Schema.optionalKey(Schema.String),
  /** True from the start of a comparison with the archive until its end. The keys may be a mix of two states meanwhile. */
  isMixed: Schema.optionalKey(Schema.Boolean),
  /** The timestamps of the archive's states that the database has last begun to write, since it had the state at `ts`. */
  targets: Schema.optionalKey(Schema.Array(Schema.BigIntFromString)),
  /**
   * A timestamp of this database at which it had exactly the archive's state. If it is absent, unsent writes can be
   * found only by comparing all keys.
   */
  cleanTs: Schema.optionalKey(Schema.BigIntFromString)
})
export type Position = typeof Position.Type

const HandoverRecord = Schema.fromJsonString(
  Schema.Struct({
    log: Schema.String,
    rank: Schema.optionalKey(Schema.String),
    /**
     * How far the database has followed the archive. Absent if the database was the last holder, as far as it knows.
     */
    position: Schema.optionalKey(Position)
  })
)
export type HandoverRecord = typeof HandoverRecord.Type & {
  /** Set after a user's restore, until the database has followed or continued the log. */
  readonly restored?: { readonly content: string; readonly isNewest: boolean }
}

export const saveHandoverRecord = ({ records }: BackupEndpoint, record: HandoverRecord) =>
  records.set(handoverRecordName, Schema.encodeSync(HandoverRecord)(record))

/** Ends the database's part in handovers, so that programs without the option `backup` may write to it. */
export const forgetHandovers = Effect.fnUntraced(function* (endpoint: BackupEndpoint) {
  // Only the record keeps reads from seeing the mix.
  if ((yield* readHandoverRecord(endpoint))?.position?.isMixed === true) {
    return yield* new BackupError({
      message:
        "this standby has not finished replacing its rows, so it has a mix of two states. First open it with its option backup, and read a row"
    })
  }
  yield* endpoint.records.set(handoverRecordName, undefined)
})

/** Reads the record. A restored database that has no record yet gets it from the mark that its restore has left. */
export const readHandoverRecord = Effect.fnUntraced(function* ({ records }: BackupEndpoint) {
  const all = yield* records.list("log/")
  const saved = Schema.decodeUnknownOption(HandoverRecord)(all.find(({ name }) => name === handoverRecordName)?.text)
  const restored = all.flatMap(({ name, text }): ReadonlyArray<HandoverRecord> => {
    const [, log = "", kind] = name.split("/")
    const mark = kind === "restored" ? decodeRestored(text) : undefined
    if (mark?.number === undefined) return []
    const { content, hasNewest, number, target } = mark
    const cleanTs = cleanTsOf(mark)
    const record = { log, position: { ts: target, number, ...(cleanTs !== undefined && { cleanTs }) } }
    if (mark.isAutomatic) return [record]
    // Ignore the mark if the restored database has since written another log. It is the holder of that other archive.
    if (all.some(({ name }) => name.includes("/run/") && !name.startsWith(`log/${log}/`))) return []
    return [{ ...record, restored: { content, isNewest: hasNewest || content === "" } }]
  })
  return Option.getOrUndefined(saved) ?? restored[0]
})
