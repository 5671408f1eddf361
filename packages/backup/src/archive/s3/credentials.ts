/**
 * Chooses the source of the credentials: the options, the variables `AWS_ACCESS_KEY_ID` and `AWS_SECRET_ACCESS_KEY`, or
 * else the provider chain of the AWS SDK.
 */
import { Effect, Predicate } from "effect"
import { ArchiveError } from "../Archive.ts"
import { type Credentials, type Environment, firstOf, invalidOption, type S3Options } from "../options.ts"
import { hasRoleVariables, loadFromChain } from "./awsChain.ts"
import { causeOf } from "./secrets.ts"

export interface CredentialSource {
  /**
   * Loads the credentials from the source, without caching. An error's message contains only the cause, without the
   * archive's name.
   */
  readonly load: Effect.Effect<Credentials, ArchiveError>
  /** True if it is not known whether the user has provided any credentials until `load` has run. */
  readonly mayBeAbsent: boolean
}

const textIn = (given: unknown, field: string): string | undefined =>
  Predicate.hasProperty(given, field) && typeof given[field] === "string" ? firstOf(given[field]) : undefined

const checked = (source: string, given: unknown): Effect.Effect<Credentials, ArchiveError> => {
  const [accessKeyId, secretAccessKey, sessionToken] = ["accessKeyId", "secretAccessKey", "sessionToken"].map((field) =>
    textIn(given, field)
  )
  const refusal = (problem: string) => Effect.fail(invalidOption(`${source}: ${problem}`))
  if (accessKeyId === undefined || secretAccessKey === undefined)
    return refusal("the result needs the strings accessKeyId and secretAccessKey")
  // Reject characters that are invalid in an HTTP header here. The runtime would reject them with an error that quotes
  // the secret.
  if (/[^ -~]/.test(accessKeyId + (sessionToken ?? "")))
    return refusal("the access key id or the session token has a character that is not ASCII text")
  // Quotes are a likely mistake, because neither an AWS profile nor Docker's env file strips them.
  if (/^(["']).*\1$/.test(accessKeyId))
    return refusal("the access key id is in quotes. Write the credentials without them")
  const time = (given as Credentials).expiration ?? undefined
  // Accept a string too, because credentials that were parsed from JSON have the time as text.
  const expiration = time === undefined ? undefined : new Date(time)
  if (typeof time === "number" || Number.isNaN(expiration?.getTime())) return refusal("expiration must be a valid Date")
  return Effect.succeed({ accessKeyId, secretAccessKey, sessionToken, expiration })
}

const warned = new WeakSet<Environment>()

const warnOfProfile = (environment: Environment): void => {
  if (firstOf(environment["AWS_PROFILE"]) === undefined || warned.has(environment)) return
  warned.add(environment)
  process.emitWarning(
    "reefkv: both AWS_PROFILE and AWS_ACCESS_KEY_ID are set. Backups use the access key, but the AWS SDK for JavaScript uses the profile. Unset one of them"
  )
}

/**
 * Chooses the source of the credentials. An access key id and its secret belong together, so they are never taken from
 * two different sources.
 */
export const credentialSourceOf = Effect.fnUntraced(function* (
  name: string,
  region: string,
  options: S3Options,
  environment: Environment
): Effect.fn.Return<CredentialSource, ArchiveError> {
  const { credentials } = options
  const isGiven = options.accessKeyId !== undefined || options.secretAccessKey !== undefined
  if (credentials !== undefined) {
    if (isGiven || options.sessionToken !== undefined)
      return yield* invalidOption(`${name}: give s3.credentials or an access key, not both`)
    const call = Effect.tryPromise({
      // Force a refresh, because providers of the AWS SDK would otherwise return the cached credentials that the server
      // has just refused.
      try: async () => credentials({ forceRefresh: true }),
      catch: (error) =>
        new ArchiveError({ reason: "unreachable", message: `s3.credentials has failed: ${causeOf(error)}` })
    })
    return { load: Effect.flatMap(call, (given) => checked("s3.credentials", given)), mayBeAbsent: false }
  }
  const accessKeyId = firstOf(isGiven ? options.accessKeyId : environment["AWS_ACCESS_KEY_ID"])
  const secretAccessKey = firstOf(isGiven ? options.secretAccessKey : environment["AWS_SECRET_ACCESS_KEY"])
  const sessionToken = firstOf(options.sessionToken, isGiven ? undefined : environment["AWS_SESSION_TOKEN"])
  if (accessKeyId !== undefined && secretAccessKey !== undefined) {
    if (!isGiven) warnOfProfile(environment)
    return {
      load: Effect.succeed(yield* checked(name, { accessKeyId, secretAccessKey, sessionToken })),
      mayBeAbsent: false
    }
  }
  // Fail if only a part of an access key is given, instead of falling back to the provider chain. A secret that failed
  // to load must not make the backup run as another identity.
  if (isGiven || firstOf(accessKeyId, secretAccessKey, options.sessionToken) !== undefined) {
    const both = isGiven ? "s3.accessKeyId and s3.secretAccessKey" : "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
    return yield* new ArchiveError({ reason: "denied", message: `${name} needs both ${both}` })
  }
  // An unusable result is no invalid setting. For example, a script may print empty keys until its vault has started.
  const load = Effect.flatMap(loadFromChain(region, environment), (given) =>
    Effect.mapError(
      checked("the profile or role", given),
      ({ message }) => new ArchiveError({ reason: "denied", message })
    )
  )
  return { load, mayBeAbsent: !hasRoleVariables(environment) }
})
