/**
 * How a database knows its place in an archive. The marks are records of the database (endpoint/BackupRecords.ts):
 *
 *   log/<id>/run/<run>    the number of the last object that this run of a writer has begun to create
 *   log/<id>/position     an object, and the timestamp up to which the log is complete with it, because nothing changed afterwards
 *   log/<id>/restored     the database was restored from this archive, and has not written to it yet (takeover.ts)
 *   log/<id>/lost-commits what the store lacks although the database has sent it (lostCommits.ts)
 *
 * A run claims a number after it has read the object's changes, and before it creates the object. So a database has all data of
 * the archive exactly if it has a claim for the last object. An empty or foreign database has no claim of that run, and an older
 * copy of the database has a lower one. Each run writes only its own claim, so two writers need no lock for the marks.
 */
import { createHash } from "node:crypto"
import type { Archive } from "@reefkv/archive/internal"
import { Effect, Option, Schema } from "effect"
import type { BackupEndpoint } from "../endpoint/BackupEndpoint.ts"
import type { RecordChanges } from "../endpoint/BackupRecords.ts"
import type { LogHead } from "../log/LogObject.ts"

/** A hold ends this long after its last renewal. */
export const holdMs = 86_400_000

type WithRecords = Pick<BackupEndpoint, "records">

const Position = Schema.fromJsonString(
  Schema.Struct({
    log: Schema.String,
    /** A checksum of the archive's name and place. With it a writer finds its hold while the archive is away. */
    archive: Schema.String,
    /** A checksum of the name alone, if the archive has a place. Release 0.10 ignores it, so its writers leave this hold alone. */
    path: Schema.optional(Schema.String),
    /** The checksum of the object. */
    sha256: Schema.String,
    untilTs: Schema.BigIntFromString
  })
)
export type Position = typeof Position.Type

const runsPrefix = (log: string): string => `log/${log}/run/`
const positionName = (log: string): string => `log/${log}/position`
export const restoredName = (log: string): string => `log/${log}/restored`
export const lostCommitsName = (log: string): string => `log/${log}/lost-commits`
/** The timestamp of the newest base, if a restore has found damage in it or in its log. The writer then takes a new base. */
export const damagedBaseName = (log: string): string => `log/${log}/damaged-base`
const idOf = ({ name, place = "" }: Pick<Archive, "name" | "place">): string =>
  createHash("sha256")
    .update(name + place)
    .digest("hex")
    .slice(0, 16)

export const claimOf = ({ log, number, run }: LogHead) => ({ name: runsPrefix(log) + run, text: String(number) })

export const holdOf = (log: string, ts: bigint) => ({ id: log, ts, ttlSeconds: BigInt(holdMs / 1_000) })
const noHoldOf = (log: string) => ({ id: log, ts: 0n, ttlSeconds: 0n })

/** Records that the log is complete up to `untilTs` with the object `last`, and moves the hold to `heldTs`. */
export const positionAt = (
  archive: Archive,
  { log, sha256 }: LogHead,
  untilTs: bigint,
  heldTs: bigint
): RecordChanges => ({
  put: [
    {
      name: positionName(log),
      text: Schema.encodeSync(Position)({
        log,
        archive: idOf(archive),
        path: archive.place && idOf({ name: archive.name }),
        sha256,
        untilTs
      })
    }
  ],
  hold: holdOf(log, heldTs)
})

export const readMarks = Effect.fnUntraced(function* ({ records }: WithRecords) {
  const all = yield* records.list("log/")
  const textOf = (name: string) => all.find((record) => record.name === name)?.text
  const claimsIn = (log: string) => all.filter(({ name }) => name.startsWith(runsPrefix(log)))
  const positions = all
    .filter(({ name }) => name.endsWith("/position"))
    .flatMap(({ text }) => Option.toArray(Schema.decodeUnknownOption(Position)(text)))
  return {
    /** True if the database has all changes of the log up to this object. */
    hasClaimed: (head: LogHead): boolean => Number(textOf(claimOf(head).name) ?? 0) >= head.number,
    /** The highest number that a run of this database has begun to create, or 0. */
    highestClaim: (log: string): number => Math.max(0, ...claimsIn(log).map(({ text }) => Number(text))),
    claimNames: (log: string): ReadonlyArray<string> => claimsIn(log).map(({ name }) => name),
    restoredText: (log: string): string | undefined => textOf(restoredName(log)),
    lostCommits: (log: string): string | undefined => textOf(lostCommitsName(log)),
    knows: (log: string): boolean => claimsIn(log).length > 0,
    /** The timestamp up to which the log is complete with this object. */
    untilTsAfter: (head: LogHead): bigint => positions.find(({ sha256 }) => sha256 === head.sha256)?.untilTs ?? head.to,
    /** Also those of the archives with this name in other places. */
    positionsNamed: ({ name }: Pick<Archive, "name">) =>
      positions.filter(({ archive, path = archive }) => path === idOf({ name })),
    positionsIn: (archive: Pick<Archive, "name" | "place">) =>
      positions.filter((position) => position.archive === idOf(archive)),
    /** The names of the claims of the runs that can write no more, because the given object of another run exists. */
    fencedBy: (head: LogHead): ReadonlyArray<string> =>
      claimsIn(head.log)
        .filter(({ text }) => Number(text) <= head.number)
        .map(({ name }) => name)
        .filter((name) => name !== claimOf(head).name)
  }
})
export type Marks = Effect.Success<ReturnType<typeof readMarks>>

/** True if the database has written to any archive, or was restored from one. */
export const hasMarks = ({ records }: WithRecords) => Effect.map(records.list("log/"), ({ length }) => length > 0)

/** Ends the hold of a log. The claims stay, so the database may continue the archive later, after a gap. */
export const forgetLog = ({ records }: WithRecords, log: string) =>
  records.update({ remove: [positionName(log)], hold: noHoldOf(log) })

/**
 * Ends the database's holds on old versions for the archives with this name, without contacting them. Returns false if it had none.
 * The holds of the `running` writers stay. A writer reports its log exactly if its archive has a place.
 */
export const forgetArchive = Effect.fnUntraced(function* (
  endpoint: WithRecords,
  archive: Pick<Archive, "name">,
  running: ReadonlyArray<{ readonly log?: string | undefined }> = []
) {
  const isInUse = (position: Position) =>
    running.some(({ log }) => (log === undefined ? position.path === undefined : log === position.log))
  const positions = (yield* readMarks(endpoint)).positionsNamed(archive).filter((position) => !isInUse(position))
  for (const { log } of positions) yield* forgetLog(endpoint, log)
  return positions.length > 0
})
