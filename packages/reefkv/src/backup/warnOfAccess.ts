import { warnOfArgument } from "@reefkv/client/internal"
import type { ArchiveAccess } from "@reefkv/database/internal/api"

/**
 * Warns about suspicious options of an archive that will be written. If `key` or `s3.endpoint` comes from an unset
 * environment variable, the backup would be unencrypted, or would go to another server.
 */
export const warnOfAccess = (
  where: string,
  access: ArchiveAccess,
  locations: ReadonlyArray<string | undefined>
): void => {
  const { env } = process
  if ("key" in access && access.key === undefined && env["REEFKV_BACKUP_KEY"] === undefined) {
    warnOfArgument(where, 'key is undefined, so the backup is not encrypted. If that is meant, give the key "none"')
  }
  const { s3 } = access
  if (typeof s3 !== "object" || s3 === null) return
  if (!locations.some((location) => /^s3:/i.test(location ?? ""))) {
    if (Object.values(s3).some(Boolean))
      warnOfArgument(where, "s3 is not used for a folder; a bucket is s3://bucket/prefix")
  } else if ("endpoint" in s3 && !s3.endpoint && !env["AWS_ENDPOINT_URL_S3"] && !env["AWS_ENDPOINT_URL"]) {
    warnOfArgument(where, "s3.endpoint is empty or undefined, so the backup goes to Amazon S3")
  }
}
