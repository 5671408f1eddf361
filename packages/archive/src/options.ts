/** What a user writes to name an archive. */
import { ArchiveError } from "./Archive.ts"

/** Each option replaces a variable of the environment. */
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
}

export interface ArchiveOptions {
  /** A folder, or `s3://bucket/prefix`. */
  readonly location: string
  /** 32 random bytes, also as base64 or hex, or "none". Default: `REEFKV_BACKUP_KEY`. */
  readonly key?: string | Uint8Array | undefined
  /** Keys that only read. "none" accepts objects that are not encrypted. Default: `REEFKV_BACKUP_OLD_KEYS`. */
  readonly oldKeys?: ReadonlyArray<string | Uint8Array> | undefined
  readonly s3?: S3Options | undefined
}

export type Environment = Readonly<Record<string, string | undefined>>

/** The message must not repeat a wrong value, which can be a secret in the wrong place. */
export const invalidOption = (message: string): ArchiveError => new ArchiveError({ reason: "invalid", message })
