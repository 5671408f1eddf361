/**
 * The interface of every storage location for backups. An archive holds named objects, which are created once and never
 * changed.
 */
import { Effect, Schema, type Scope, type Stream } from "effect"

/**
 * The error of an operation on an archive. The message names the archive and the cause, and never contains a secret.
 *
 * | reason | meaning |
 * | --- | --- |
 * | `unreachable` | The archive did not answer, or cannot work at the moment. A `create` or `delete` may have happened. |
 * | `denied` | The credentials are wrong, or they lack a permission. |
 * | `damaged` | An object is not what was written. |
 * | `wrong-key` | None of the given keys fits the object, or the object is not encrypted although a key is set. |
 * | `unsupported` | The server lacks a feature, or a later release has written the object. |
 * | `invalid` | The location, a name or an option is wrong. |
 *
 * Only `unreachable` is transient. All other reasons need an action of the user.
 */
export class ArchiveError extends Schema.TaggedError<ArchiveError>()("ArchiveError", {
  reason: Schema.Literals(["unreachable", "denied", "damaged", "wrong-key", "unsupported", "invalid"]),
  message: Schema.String,
  /**
   * True if the archive has already retried the request for a long time. A caller for which a user is waiting should
   * then give up.
   */
  isLasting: Schema.optionalKey(Schema.Boolean),
  /** The first four bytes of an object that is not encrypted or is damaged. A caller that knows its format can tell. */
  plainMagic: Schema.optionalKey(Schema.Int)
}) {}

/**
 * Each run of this effect returns the next piece of an object, or undefined after the last piece. A piece can be empty.
 */
export type Chunks<E> = Effect.Effect<Uint8Array | undefined, E>

export interface ListedObject {
  readonly name: string
  /** The stored size. Encryption makes it larger than the content. */
  readonly bytes: number
}

export interface ListOptions {
  /** If set, only names that sort after this name are listed. */
  readonly after?: string | undefined
  /** The list ends after this number of objects, and the archive reads no more than it needs for them. */
  readonly limit?: number | undefined
}

export interface CreateOptions {
  /** Send the object in one request, whatever its size. Ceph 16 ignores the condition of a multipart upload. */
  readonly inOneRequest?: boolean
}

/**
 * Tests whether the server wrongly lets two overlapping creations of the same name both succeed. A request that fails
 * does not count as such a defect.
 */
export interface OverlapCheck {
  /**
   * Tests the server of a new archive for at most `waitMsMax`, and fails as `unsupported` if it has the defect. The
   * result is not saved. If the test times out, `checkExisting` repeats it.
   */
  checkNew(waitMsMax: number): Effect.Effect<void, ArchiveError>
  /** Reads the archive's saved verdict, or else tests the server and saves the verdict. */
  readonly checkExisting: Effect.Effect<void>
  /**
   * Deletes the objects that interrupted checks have left, if they are at least `ageMs` old. A younger object may
   * belong to a running check of another process. Deleting it would let that check's second upload succeed, which looks
   * like the server's defect.
   */
  readonly removeLeftovers?: ((ageMs: number) => Effect.Effect<void, ArchiveError>) | undefined
  /** The total time that finished checks have spent uploading, during which they can saturate a slow link. */
  readonly uploadMs: number
  /** Returns the warning for the user if the server has the defect. */
  warning(): string | undefined
}

/**
 * A store of named objects. A name is a relative path with `/` between its parts (`checkName`). If a part begins with a
 * dot, the object is hidden from listings.
 */
export interface Archive {
  /** The folder or `s3://bucket/prefix`, for messages. */
  readonly name: string
  /** The id of the machine, if other machines have their own archives with this name (`ctl backup --machine`). */
  readonly place?: string
  /** Tests the server's conditional writes. Only S3 archives have it. */
  readonly overlapCheck?: OverlapCheck
  /**
   * Creates an object unless its name is taken. The object appears atomically, and is durable on return. The result can
   * also be "exists" if this call created the object but a response was lost. `createOrRecognize` handles that case.
   *
   * The caller may reuse a piece's memory once the archive asks for the next piece. The archive may stop asking for
   * pieces when it finds the name taken.
   */
  create<E = never>(
    name: string,
    content: Uint8Array | Chunks<E>,
    options?: CreateOptions
  ): Effect.Effect<"created" | "exists", ArchiveError | E>
  /**
   * Reads an object piece by piece. Returns undefined only if the archive answered that the object is absent. The
   * caller may keep and modify the pieces.
   */
  read(name: string): Effect.Effect<Chunks<ArchiveError> | undefined, ArchiveError, Scope.Scope>
  /**
   * The objects whose names begin with `prefix`, in the order of their names' UTF-8 bytes. A listing is not atomic: it
   * can lack both the objects that are deleted and the objects that are created while it runs.
   */
  list(prefix: string, options?: ListOptions): Stream.Stream<ListedObject, ArchiveError>
  /** Deletes an object. Also succeeds if the object is absent. */
  delete(name: string): Effect.Effect<void, ArchiveError>
  /**
   * Frees the space of the uploads under `prefix` that a killed process left unfinished, and that began at least
   * `ageMs` ago. If such an upload is in fact still running, its `create` fails as `unreachable`.
   */
  removeUnfinished(prefix: string, ageMs: number): Effect.Effect<void, ArchiveError>
}

const isPart = (part: string): boolean => part !== "" && part !== "." && part !== ".." && !/[\\\p{Cc}]/u.test(part)

export const isName = (name: string): boolean => name.isWellFormed() && name.split("/").every(isPart)

/**
 * Fails unless the name is valid. Names can come from manifests, so a name must not be able to escape from the
 * archive's folder.
 */
export const checkName = (archive: string, name: string): Effect.Effect<void, ArchiveError> =>
  isName(name)
    ? Effect.void
    : Effect.fail(
        new ArchiveError({
          reason: "invalid",
          message: `${archive}: ${JSON.stringify(name)} is not a valid object name`
        })
      )

/** Fails unless the prefix is the beginning of a valid name. */
export const checkPrefix = (archive: string, prefix: string): Effect.Effect<void, ArchiveError> =>
  isName(`${prefix}x`) ? Effect.void : checkName(archive, prefix)

export const isHidden = (name: string): boolean => name.startsWith(".") || name.includes("/.")

/**
 * Compares names by their UTF-8 bytes, as S3 does. JavaScript compares UTF-16 units, which gives a different order for
 * characters beyond U+FFFF.
 */
export const compareNames = (a: string, b: string): number =>
  /[\ud800-\udfff]/.test(a + b) ? Buffer.compare(Buffer.from(a), Buffer.from(b)) : a < b ? -1 : a > b ? 1 : 0
