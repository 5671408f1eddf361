/** The types of `db.backup` and `db.restore`. */

/**
 * The result of the function `s3.credentials`. That function is called again before the credentials expire, and after
 * the server has refused them.
 */
export interface S3Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string | undefined
  /** When the credentials expire. By default they are used until the server refuses them. */
  readonly expiration?: Date | undefined
}

/**
 * The encryption keys of a backup, and the settings for its S3 bucket. Both also apply to the earlier backups that an
 * incremental backup builds on.
 */
export interface ArchiveAccess {
  /** The key that encrypts the backup: 32 random bytes, also as base64 or hex. The default is `REEFKV_BACKUP_KEY`. */
  readonly key?: string | Uint8Array | undefined
  /** Earlier encryption keys, which are used only to decrypt. The default is the variable `REEFKV_BACKUP_OLD_KEYS`. */
  readonly oldKeys?: ReadonlyArray<string | Uint8Array> | undefined
  /** The server and the credentials. The defaults are the usual `AWS_` variables, and then the profile or the role. */
  readonly s3?:
    | {
        readonly endpoint?: string | undefined
        readonly region?: string | undefined
        readonly accessKeyId?: string | undefined
        readonly secretAccessKey?: string | undefined
        readonly sessionToken?: string | undefined
        readonly serverSideEncryption?: "AES256" | "aws:kms" | "aws:kms:dsse" | undefined
        readonly kmsKeyId?: string | undefined
        readonly credentials?:
          | ((options: { forceRefresh: boolean }) => S3Credentials | PromiseLike<S3Credentials>)
          | undefined
      }
    | undefined
}

export interface BackupProgress {
  /**
   * - `check-base`, `check-log`: the checksums of the backup's files, or of its log, are compared.
   * - `base`: the keys are copied.
   * - `log`: the changes after the base backup are applied. Only a continuous backup has a log.
   * - `wait`: another process is restoring the same directory, or the S3 server does not answer.
   */
  readonly step: "check-base" | "check-log" | "base" | "log" | "wait"
  /** `done / total` is the finished share of the step. */
  readonly done: number
  readonly total: number
  /** A human-readable description of the work done so far, such as "1,200 keys". */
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

export interface RestoreOptions extends CallOptions {
  /**
   * The time to which a continuous backup is restored, or an exact timestamp of the database. The database gets exactly the
   * transactions that had committed then. The default is the newest state.
   */
  readonly at?: Date | bigint | undefined
  /**
   * A folder in which the restore of a manual backup also saves its progress. The folder is needed only to continue
   * a restore that an early release has begun with this option.
   */
  readonly progressDir?: string
  /** Confirms that the process of an unfinished restore has ended. Needed for raw keys on TiKV, or if an error asks for it. */
  readonly previousEnded?: boolean | undefined
}

export interface Restored extends Copied {
  /**
   * The point in time to which the transactions were restored. Present only after the restore of a continuous backup.
   */
  readonly at?: Date
  /**
   * The point in time to which the raw keys were restored. If the log of a continuous backup has no later change of a raw
   * key, this is the time at which they were copied, which is before `at`.
   */
  readonly rawKeysAt?: Date
  /**
   * The archive of a continuous backup is known to contain all transactions up to this time. If you asked for a later
   * time, you get the state as of `completeUntil`: either the database was idle afterwards, or its backup had stopped.
   */
  readonly completeUntil?: Date
  /** Describes the missing or damaged objects that the restore had to work around. Absent if there were none. */
  readonly damaged?: ReadonlyArray<string>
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
   * Fills an empty database from a manual or a continuous backup of a database or a cluster.
   *
   * After an interruption, call `restore` again.
   */
  restore(from: string, options?: RestoreOptions): Promise<Restored>
}
