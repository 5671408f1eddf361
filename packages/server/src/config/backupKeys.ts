/** The configuration keys for the continuous backup, used by nodes and schedulers. None of them holds a secret. */
import { backupIntervalMs } from "@reefkv/wire"
import { durationMs, flag, list, text } from "./key.ts"

export const backupKeys = {
  to: text(
    "",
    "The archive of a continuous backup: s3://bucket/prefix, or a folder that all machines share. Give every node or scheduler the same value, because the leader of the schedulers writes the backup. The credentials for S3 come from AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or else from the profile or the role."
  ),
  keepMs: durationMs(
    30 * 86_400_000,
    "Every moment of this period can be restored. Older parts of the archive are deleted."
  ),
  intervalMs: durationMs(
    backupIntervalMs.default,
    "The time between two uploads of changes, from 100ms to 1h. A longer one costs fewer requests, and a lost cluster loses the changes of that time."
  ),
  restoreIfEmpty: {
    ...flag(false, "Whether a cluster without data first restores the newest state of the archive."),
    isSwitch: true as const
  },
  keyFile: text(
    "",
    "A file with the key that encrypts the archive. Without it, the key comes from REEFKV_BACKUP_KEY. Without any key, the archive is not encrypted."
  ),
  oldKeyFiles: list(
    [],
    "Files with earlier keys, which only decrypt. Without them, the keys come from REEFKV_BACKUP_OLD_KEYS."
  ),
  s3Endpoint: text(
    "",
    "The URL of the S3 server. Without it, the URL comes from AWS_ENDPOINT_URL, or is that of Amazon S3."
  ),
  s3Region: text("", "The region of the bucket. Without it, the region comes from AWS_REGION.")
}
