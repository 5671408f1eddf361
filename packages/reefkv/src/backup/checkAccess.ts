/** Checks the options that choose the key and the server of an archive, before the archive is opened. */
import { checkSet } from "@reefkv/client"
import type { ArchiveAccess } from "@reefkv/database"
import { errorIn } from "@reefkv/database"

const isBucket = (location: string | undefined): boolean => /^s3:/i.test(location ?? "")

const withoutAccessKey = "leave out both parts of the access key to use the AWS_ variables, the profile or the role"

/** Throws KvError if an option has no value. The backup would be unencrypted, or would use another server or identity. */
export const checkAccess = (
  where: string,
  access: ArchiveAccess,
  locations: ReadonlyArray<string | undefined>
): void => {
  checkSet(where, access, { key: 'write key: "none" for no encryption, or leave it out to use REEFKV_BACKUP_KEY' })
  const { s3 } = access
  if (typeof s3 !== "object" || s3 === null || !locations.some(isBucket)) return
  checkSet(`${where}: s3`, s3, {
    endpoint: "leave it out to use AWS_ENDPOINT_URL or Amazon S3",
    accessKeyId: withoutAccessKey,
    secretAccessKey: withoutAccessKey,
    kmsKeyId: "leave it out to use the default key"
  })
}

/** Throws KvError if a backup with settings for S3 would be written to a local folder. */
export const checkBucket = (where: string, { s3 }: ArchiveAccess, location: string): void => {
  if (isBucket(location) || typeof s3 !== "object" || s3 === null || !Object.values(s3).some(Boolean)) return
  throw errorIn(
    where,
    "the option s3 is set, but the backup would go to a folder. Write s3://bucket/prefix, or remove s3"
  )
}
