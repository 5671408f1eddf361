/** The types of `db.backup` and `db.restore`. */

/** The keys of a backup, and the access to its bucket. They also apply to the backups that it builds on. */
export interface ArchiveAccess {
  /** The key that encrypts the backup: 32 random bytes, also as base64 or hex. The default is `REEFKV_BACKUP_KEY`. */
  readonly key?: string | Uint8Array | undefined
  /** Earlier keys, which only decrypt. The default is the variable `REEFKV_BACKUP_OLD_KEYS`. */
  readonly oldKeys?: ReadonlyArray<string | Uint8Array> | undefined
  /** The server and the credentials. The defaults are the usual `AWS_` variables. */
  readonly s3?:
    | {
        readonly endpoint?: string | undefined
        readonly region?: string | undefined
        readonly accessKeyId?: string | undefined
        readonly secretAccessKey?: string | undefined
        readonly sessionToken?: string | undefined
      }
    | undefined
}

export interface BackupProgress {
  /** `check-base`: the checksums of a backup's files are compared. `base`: the keys are copied. */
  readonly step: "check-base" | "base"
  /** `done / total` is the finished share of the step. */
  readonly done: number
  readonly total: number
  /** The amount so far, for people, such as "1,200 keys". */
  readonly note: string
}

export interface CallOptions extends ArchiveAccess {
  readonly onProgress?: ((progress: BackupProgress) => void) | undefined
}

export interface Copied {
  readonly keys: number
  /** Describes each kind of data that was not copied, such as the settings of a cluster. Absent if all was copied. */
  readonly leftOut?: ReadonlyArray<string>
}

export interface Backups {
  /**
   * Writes all data to a new folder, or to `s3://bucket/prefix`, while the database is in use. Collections are copied as
   * of one moment, but each raw key is copied as it is when the backup reads it. If `since` names an earlier backup, only
   * the changes are written.
   *
   * After an interruption, call `backup` again.
   */
  backup(
    to: string,
    options?: CallOptions & { readonly since?: string }
  ): Promise<Copied & { readonly bytes: number; readonly timestamp: bigint }>
  /**
   * Fills an empty database from a backup of a database or a cluster. The progress is saved in `progressDir`. By default
   * it is saved in the backup's folder, or in the database if the backup is in S3.
   *
   * After an interruption, call `restore` again.
   */
  restore(from: string, options?: CallOptions & { readonly progressDir?: string }): Promise<Copied>
}
