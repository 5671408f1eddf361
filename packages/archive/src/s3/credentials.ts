/** Where credentials come from: the options, the two variables, or else the chain of the AWS SDK. */
import { Effect, Predicate } from "effect"
import { ArchiveError } from "../Archive.ts"
import { type Credentials, type Environment, firstOf, invalidOption, type S3Options } from "../options.ts"
import { hasRoleVariables, loadFromChain } from "./awsChain.ts"
import { causeOf } from "./secrets.ts"

export interface CredentialSource {
  /** Each run asks the source again. The message of an error is only the cause, without the archive's name. */
  readonly load: Effect.Effect<Credentials, ArchiveError>
  /** Only a look-up can tell whether the user has provided any credentials. */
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
  // The runtime would refuse such a header with an error that repeats its value.
  if (/[^ -~]/.test(accessKeyId + (sessionToken ?? "")))
    return refusal("the access key id or the session token has a character that is not ASCII text")
  // Neither a profile nor Docker's file of variables removes quotes.
  if (/^(["']).*\1$/.test(accessKeyId))
    return refusal("the access key id is in quotes. Write the credentials without them")
  const time = (given as Credentials).expiration ?? undefined
  // Credentials from JSON have the time as text.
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

/** The values of one key belong together, so they never come from two sources. */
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
      // Providers of the AWS SDK would otherwise return the credentials that the server has just refused.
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
  // A secret that failed to load must not make the backup run as another identity.
  if (isGiven || firstOf(accessKeyId, secretAccessKey, options.sessionToken) !== undefined) {
    const both = isGiven ? "s3.accessKeyId and s3.secretAccessKey" : "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY"
    return yield* new ArchiveError({ reason: "denied", message: `${name} needs both ${both}` })
  }
  const load = Effect.flatMap(loadFromChain(region, environment), (given) => checked("the profile or role", given))
  return { load, mayBeAbsent: !hasRoleVariables(environment) }
})
