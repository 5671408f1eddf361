/**
 * The close record says that the database which created the log's last object acknowledges no more writes. It is an
 * empty object beside the log, and its name identifies that last object.
 *
 * Any later log object therefore voids the record, and every run of a writer begins with a log object. So an upload
 * that arrives late or twice cannot close the archive of a database that has started again.
 */
import { Effect, Stream } from "effect"
import type { Archive } from "../archive/Archive.ts"
import { readWhole } from "../archive/chunks.ts"
import { createOrRecognize } from "../archive/createOrRecognize.ts"
import type { LogHead } from "../log/LogObject.ts"

const prefixOf = ({ log }: LogHead): string => `closed/${log}-`

/** The checksum is part of the name, because a log that has lost its end uses the same numbers again. */
const nameOf = (last: LogHead): string =>
  `${prefixOf(last)}${String(last.number).padStart(12, "0")}-${last.sha256.slice(0, 16)}`

/** Fails if the record is damaged, or has another encryption key. */
export const readCloseRecord = (archive: Archive, last: LogHead) =>
  Effect.map(readWhole(archive, nameOf(last)), (content) => content !== undefined)

/** A record that cannot be decrypted does not count, because a person without the key could have created it. */
export const hasCloseRecord = (archive: Archive, last: LogHead) =>
  Effect.catchIf(
    readCloseRecord(archive, last),
    ({ reason }) => reason === "damaged" || reason === "wrong-key",
    () => Effect.succeed(false)
  )

/**
 * Records that the database which created `last` has closed. Call it only when that database acknowledges no more
 * writes, and either its last flush has succeeded or the archive has no base. It is safe to repeat, and replaces a
 * record that cannot be read.
 */
export const recordClose = Effect.fnUntraced(function* (archive: Archive, last: LogHead) {
  const create = createOrRecognize(archive, nameOf(last), new Uint8Array())
  if ((yield* create) === "other") yield* Effect.andThen(archive.delete(nameOf(last)), create)
})

/** Lists the records that `last` has voided. */
export const listVoidRecords = (archive: Archive, last: LogHead) =>
  archive.list(prefixOf(last)).pipe(
    Stream.map(({ name }) => name),
    Stream.filter((name) => Number.parseInt(name.slice(prefixOf(last).length), 10) < last.number)
  )
