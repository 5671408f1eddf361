/** Where a bucket is, and how requests to it are signed. */
import { shown, shownType } from "@reefkv/wire"
import { Effect } from "effect"
import { ArchiveError, isName } from "../Archive.ts"
import { type Environment, firstOf, invalidOption, type S3Options } from "../options.ts"
import { type CredentialSource, credentialSourceOf } from "./credentials.ts"

export interface S3Settings {
  /** `s3://bucket/prefix`, for messages. */
  readonly name: string
  readonly bucket: string
  /** The prefix of all object keys. It is empty or ends with `/`. */
  readonly prefix: string
  /** The URL of the bucket, without a `/` at its end. Undefined for Amazon, where it depends on the region. */
  readonly url: string | undefined
  readonly region: string
  readonly credentials: CredentialSource
  /**
   * The headers for server-side encryption. They are sent only with the request that begins an object, because S3
   * refuses them in a read or in the upload of a part.
   */
  readonly encryptionHeaders: Readonly<Record<string, string | undefined>>
}

const optionNames = [
  "endpoint",
  "region",
  "accessKeyId",
  "secretAccessKey",
  "sessionToken",
  "serverSideEncryption",
  "kmsKeyId",
  "credentials"
]
const encryptions = ["AES256", "aws:kms", "aws:kms:dsse"]

/** True if the text is a valid region name. The check matters because a region becomes part of a host name. */
export const isRegion = (text: string): boolean => /^[\w-]{1,32}$/.test(text)

/** The domains of Amazon's other partitions, by the prefixes of their regions. Source: partitions.json of the AWS SDK. */
const domains = [
  ["cn-", "amazonaws.com.cn"],
  ["eusc-", "amazonaws.eu"],
  ["eu-isoe-", "cloud.adc-e.uk"],
  ["us-iso-", "c2s.ic.gov"],
  ["us-isob-", "sc2s.sgov.gov"],
  ["us-isof-", "csp.hci.ic.gov"]
] as const

/**
 * Returns the URL of the bucket. On Amazon, the bucket is put into the host name if possible, and otherwise into the
 * path. Amazon's certificates do not cover a bucket name with dots, and the oldest bucket names are not valid host
 * names.
 */
export const bucketUrl = ({ bucket, url }: S3Settings, region: string): string => {
  const host = `s3.${region}.${domains.find(([prefix]) => region.startsWith(prefix))?.[1] ?? "amazonaws.com"}`
  return url ?? (/^[a-z0-9-]+$/.test(bucket) ? `https://${bucket}.${host}` : `https://${host}/${bucket}`)
}

/**
 * Returns the bucket's URL on a server other than Amazon's. The bucket is appended to the path, unless the endpoint
 * contains the placeholder `{bucket}`.
 */
const urlAt = (endpoint: string, bucket: string): Effect.Effect<string, ArchiveError> => {
  const url = URL.parse(endpoint.replace("{bucket}", bucket))
  if (url === null || !["http:", "https:"].includes(url.protocol)) {
    return Effect.fail(invalidOption("The S3 endpoint must be a URL that begins with https:// or http://"))
  }
  if (/[@?#]/.test(endpoint)) {
    return Effect.fail(invalidOption("The S3 endpoint must not contain a user, a password or a query"))
  }
  return Effect.succeed(url.href.replace(/\/+$/, "") + (endpoint.includes("{bucket}") ? "" : `/${bucket}`))
}

const encryptionHeadersOf = Effect.fnUntraced(function* (name: string, options: S3Options, environment: Environment) {
  const keyId = firstOf(options.kmsKeyId, environment["REEFKV_S3_KMS_KEY_ID"])
  const kind = firstOf(
    options.serverSideEncryption,
    environment["REEFKV_S3_SERVER_SIDE_ENCRYPTION"],
    keyId && "aws:kms"
  )
  if (kind !== undefined && !encryptions.includes(kind)) {
    return yield* invalidOption(`${name}: the server-side encryption must be one of ${encryptions.join(", ")}`)
  }
  if (keyId !== undefined && (kind === "AES256" || /[^!-~]/.test(keyId))) {
    return yield* invalidOption(`${name}: a KMS key must be an id, an alias or an ARN, and cannot be used with AES256`)
  }
  return { "x-amz-server-side-encryption": kind, "x-amz-server-side-encryption-aws-kms-key-id": keyId }
})

const wrongOptions = (options: S3Options): string | undefined => {
  if (typeof options !== "object") return `The option s3 must be an object, got ${shownType(options)}`
  for (const [name, value] of Object.entries(options)) {
    // Refuse unknown options, because a misspelled `endpoint` would send the backup to Amazon.
    if (!optionNames.includes(name))
      return `The option s3 has ${shown(name)}, but can have only ${optionNames.join(", ")}`
    const type = name === "credentials" ? "function" : "string"
    if (value !== undefined && typeof value !== type)
      return `The option s3.${name} must be a ${type}, got ${shownType(value)}`
  }
  return undefined
}

export const s3SettingsOf = Effect.fnUntraced(function* (
  location: string,
  options: S3Options,
  environment: Environment
): Effect.fn.Return<S3Settings, ArchiveError> {
  const wrong = wrongOptions(options)
  if (wrong !== undefined) return yield* invalidOption(wrong)
  const [, bucket, path = ""] = /^s3:\/\/([a-z0-9][\w.-]{1,254})(?:\/([^?#]*?)\/*)?$/i.exec(location.trim()) ?? []
  if (bucket === undefined || (path !== "" && (!isName(path) || path.startsWith(".") || path.includes("/.")))) {
    return yield* invalidOption(
      "An S3 location has the form s3://bucket/prefix, without credentials, a port or a query. No part of the prefix may be empty or begin with a dot"
    )
  }
  const name = path === "" ? `s3://${bucket}` : `s3://${bucket}/${path}`
  if (bucket.endsWith("--x-s3")) {
    const message = `${name} is a directory bucket, which does not list objects in order. Use a general purpose bucket`
    return yield* new ArchiveError({ reason: "unsupported", message })
  }
  const region = firstOf(options.region, environment["AWS_REGION"], environment["AWS_DEFAULT_REGION"]) ?? "us-east-1"
  if (!isRegion(region)) return yield* invalidOption(`${name}: the region must be a name such as eu-central-1`)
  const endpoint = firstOf(options.endpoint, environment["AWS_ENDPOINT_URL_S3"], environment["AWS_ENDPOINT_URL"])
  return {
    name,
    bucket,
    prefix: path === "" ? "" : `${path}/`,
    url: endpoint === undefined ? undefined : yield* urlAt(endpoint, bucket),
    region,
    encryptionHeaders: yield* encryptionHeadersOf(name, options, environment),
    credentials: yield* credentialSourceOf(name, region, options, environment)
  }
})
