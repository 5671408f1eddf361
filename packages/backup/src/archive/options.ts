/** The options by which a user specifies an archive. */
import { ArchiveError } from "./Archive.ts"

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
  /** When the credentials expire. If it is absent, they are used until the server refuses them. */
  readonly expiration?: Date | undefined
}

/** The settings for S3. Each option overrides an environment variable. */
export interface S3Options {
  /** The URL of a server other than Amazon's. Default: `AWS_ENDPOINT_URL_S3` or `AWS_ENDPOINT_URL`. */
  readonly endpoint?: string | undefined
  /** Default: `AWS_REGION`, `AWS_DEFAULT_REGION`, or "us-east-1". */
  readonly region?: string | undefined
  /** Default: `AWS_ACCESS_KEY_ID`. */
  readonly accessKeyId?: string | undefined
  /** Default: `AWS_SECRET_ACCESS_KEY`. */
  readonly secretAccessKey?: string | undefined
  /** Default: `AWS_SESSION_TOKEN`, if the two keys come from the environment too. */
  readonly sessionToken?: string | undefined
  /**
   * A function that provides the credentials, instead of `accessKeyId`, `secretAccessKey` and `sessionToken`. It is
   * called again for each renewal.
   */
  readonly credentials?: ((options: { forceRefresh: boolean }) => Credentials | PromiseLike<Credentials>) | undefined
  /** Default: `REEFKV_S3_SERVER_SIDE_ENCRYPTION`, or "aws:kms" with a KMS key. */
  readonly serverSideEncryption?: "AES256" | "aws:kms" | "aws:kms:dsse" | undefined
  /** Default: `REEFKV_S3_KMS_KEY_ID`. */
  readonly kmsKeyId?: string | undefined
}

export interface ArchiveOptions {
  /** A folder, or `s3://bucket/prefix`. */
  readonly location: string
  /**
   * The encryption key: 32 random bytes, which may be given as base64 or hex, or "none" for no encryption. Default:
   * `REEFKV_BACKUP_KEY`.
   */
  readonly key?: string | Uint8Array | undefined
  /**
   * Further keys that are used only for reading. "none" accepts objects that are not encrypted. Default:
   * `REEFKV_BACKUP_OLD_KEYS`.
   */
  readonly oldKeys?: ReadonlyArray<string | Uint8Array> | undefined
  readonly s3?: S3Options | undefined
  /**
   * Set if no other process writes to this archive. On a server that refuses conditional writes, `create` then checks
   * whether the name exists before it uploads.
   */
  readonly hasOneWriter?: boolean
  /** Set if the location may be this folder of another archive. Its objects are then encrypted under longer names. */
  readonly outerPrefix?: string | undefined
}

export type Environment = Readonly<Record<string, string | undefined>>

/**
 * Returns the first value that is not empty after trimming. Values are trimmed because a secret from a file often ends
 * with a line break.
 */
export const firstOf = (...values: ReadonlyArray<string | undefined>): string | undefined =>
  values.map((value) => value?.trim()).find((value) => value !== undefined && value !== "")

/**
 * Makes the error for an invalid option. `message` must not quote the wrong value, which can be a secret in the wrong
 * place.
 */
export const invalidOption = (message: string): ArchiveError => new ArchiveError({ reason: "invalid", message })
