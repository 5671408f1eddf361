/** What every place for backups promises. It holds named objects, which are created once and never changed. */
import { Effect, Schema, type Scope, type Stream } from "effect"

/**
 * The message names the archive and the cause, and never contains a secret.
 *
 * | reason | meaning |
 * | --- | --- |
 * | `unreachable` | The archive did not answer, or cannot work at the moment. A `create` or `delete` may have happened. |
 * | `denied` | The credentials are wrong, or they lack a right. |
 * | `damaged` | An object is not what was written. |
 * | `wrong-key` | None of the given keys fits the object, or only one of the two is encrypted. |
 * | `unsupported` | The server lacks a feature, or a later release has written the object. |
 * | `invalid` | The location, a name or an option is wrong. |
 *
 * Only `unreachable` can pass without an action of the user.
 */
export class ArchiveError extends Schema.TaggedError<ArchiveError>()("ArchiveError", {
  reason: Schema.Literals(["unreachable", "denied", "damaged", "wrong-key", "unsupported", "invalid"]),
  message: Schema.String,
  /** The archive has already repeated the request for a long time, so a caller for which a user waits should give up. */
  isLasting: Schema.optionalKey(Schema.Boolean)
}) {}

/** Each run gives the next piece of an object, or undefined after the last one. A piece can be empty. */
export type Chunks<E> = Effect.Effect<Uint8Array | undefined, E>

export interface ListedObject {
  readonly name: string
  /** The stored size. Encryption makes it larger than the content. */
  readonly bytes: number
}

export interface ListOptions {
  /** Only names that sort after this one are listed. */
  readonly after?: string | undefined
  /** The list ends after this number of objects, and the archive reads no more than it needs for them. */
  readonly limit?: number | undefined
}

export interface CreateOptions {
  /** Send the object in one request, whatever its size. Ceph 16 ignores the condition of a multipart upload. */
  readonly inOneRequest?: boolean
}

/** Tests whether two overlapping creations of one name can both succeed. A request that fails is no finding. */
export interface OverlapCheck {
  /** Fails as `unsupported` after a finding, and saves nothing. `checkExisting` repeats a check that has timed out. */
  checkNew(waitMsMax: number): Effect.Effect<void, ArchiveError>
  /** Reads the archive's saved verdict, or else tests the server and saves the verdict. */
  readonly checkExisting: Effect.Effect<void>
  /**
   * Deletes the objects that interrupted checks have left, if they are at least `ageMs` old. A younger object may belong
   * to a running check of another process, which would take a second successful upload for a fault of the server.
   */
  readonly removeLeftovers?: ((ageMs: number) => Effect.Effect<void, ArchiveError>) | undefined
  /** The total time of the checks' uploads, which can fill a slow line. A running check does not count yet. */
  readonly uploadMs: number
  /** The text for the user, after a finding. */
  warning(): string | undefined
}

/** A name is a relative path with `/` between its parts (`checkName`). A part that begins with a dot hides it from lists. */
export interface Archive {
  /** The folder or `s3://bucket/prefix`, for messages. */
  readonly name: string
  /** The id of the machine, if other machines have their own archives with this name (`ctl backup --machine`). */
  readonly place?: string
  /** Only S3 needs it. */
  readonly overlapCheck?: OverlapCheck
  /**
   * Creates an object unless its name is taken. The object appears whole or not at all, and it is durable on return. The result
   * can also be "exists" if this call created the object and an answer was lost. `createOrRecognize` handles that case.
   * The archive has finished with a piece when it asks for the next one. It may stop asking when it finds the name taken.
   */
  create<E = never>(
    name: string,
    content: Uint8Array | Chunks<E>,
    options?: CreateOptions
  ): Effect.Effect<"created" | "exists", ArchiveError | E>
  /** The result is undefined only if the archive answered that the object is absent. The pieces belong to the caller. */
  read(name: string): Effect.Effect<Chunks<ArchiveError> | undefined, ArchiveError, Scope.Scope>
  /** The objects whose names begin with `prefix`, in the order of their names' UTF-8 bytes. */
  list(prefix: string, options?: ListOptions): Stream.Stream<ListedObject, ArchiveError>
  /** Succeeds also if the object is absent. */
  delete(name: string): Effect.Effect<void, ArchiveError>
  /**
   * Frees the space of the creations under `prefix` that a killed process left unfinished, and that began at least `ageMs` ago.
   * If one of them is still running, it fails as `unreachable`.
   */
  removeUnfinished(prefix: string, ageMs: number): Effect.Effect<void, ArchiveError>
}

const isPart = (part: string): boolean => part !== "" && part !== "." && part !== ".." && !/[\\\p{Cc}]/u.test(part)

export const isName = (name: string): boolean => name.isWellFormed() && name.split("/").every(isPart)

/** Names come from manifests too, so a name must not be able to lead out of the archive. */
export const checkName = (archive: string, name: string): Effect.Effect<void, ArchiveError> =>
  isName(name)
    ? Effect.void
    : Effect.fail(
        new ArchiveError({
          reason: "invalid",
          message: `${archive}: ${JSON.stringify(name)} is not a valid object name`
        })
      )

/** A prefix is the beginning of a name. */
export const checkPrefix = (archive: string, prefix: string): Effect.Effect<void, ArchiveError> =>
  isName(`${prefix}x`) ? Effect.void : checkName(archive, prefix)

export const isHidden = (name: string): boolean => name.startsWith(".") || name.includes("/.")

/** JavaScript compares UTF-16 units, which gives another order than S3's for characters beyond U+FFFF. */
export const compareNames = (a: string, b: string): number =>
  /[\ud800-\udfff]/.test(a + b) ? Buffer.compare(Buffer.from(a), Buffer.from(b)) : a < b ? -1 : a > b ? 1 : 0
