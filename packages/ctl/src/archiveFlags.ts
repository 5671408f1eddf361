/** The flags of all commands that read or write a backup: the encryption keys and the S3 server. */

import { textFlag } from "@reefkv/node"
import { Effect, Option } from "effect"
import { Flag } from "effect/cli"
import { withCtlErrors } from "./backup/withCtlErrors.ts"
import { backups } from "./openEndpoint.ts"

const oldKeysMax = 64

const optionalText = (name: string, description: string) =>
  textFlag(name).pipe(Flag.withDescription(description), Flag.optional)

export const archiveFlags = {
  keyFile: optionalText(
    "key-file",
    "The file with the key that encrypts the backup. The default is the key in REEFKV_BACKUP_KEY"
  ),
  oldKeyFiles: textFlag("old-key-file").pipe(
    Flag.withDescription(
      "A file with an earlier key, which only decrypts. You can repeat the flag. The default is the keys in REEFKV_BACKUP_OLD_KEYS"
    ),
    Flag.atMost(oldKeysMax)
  ),
  s3Endpoint: optionalText(
    "s3-endpoint",
    "The URL of an S3 server other than Amazon's. The default is AWS_ENDPOINT_URL"
  ),
  s3Region: optionalText("s3-region", "The region of the bucket. The default is AWS_REGION")
}

export interface ArchiveFlags {
  readonly keyFile: Option.Option<string>
  readonly oldKeyFiles: ReadonlyArray<string>
  readonly s3Endpoint: Option.Option<string>
  readonly s3Region: Option.Option<string>
}

/** Reads the key files. The credentials for S3 come only from the environment. */
export const accessOf = Effect.fnUntraced(function* ({ keyFile, oldKeyFiles, s3Endpoint, s3Region }: ArchiveFlags) {
  const keys = yield* (yield* backups).readKeyFiles(Option.getOrUndefined(keyFile), oldKeyFiles)
  return { ...keys, s3: { endpoint: Option.getOrUndefined(s3Endpoint), region: Option.getOrUndefined(s3Region) } }
}, withCtlErrors)
