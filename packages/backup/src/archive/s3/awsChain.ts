/**
 * Loads credentials from profiles and from the roles of ECS, EKS and EC2. The AWS SDK's provider chain finds them, and
 * reads `process.env` for that.
 */
import { Effect, Predicate } from "effect"
import { ArchiveError } from "../Archive.ts"
import { type Environment, firstOf } from "../options.ts"
import { loadAwsSdk } from "./loadAwsSdk.ts"
import { causeOf } from "./secrets.ts"

const roleVariables = [
  "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI",
  "AWS_CONTAINER_CREDENTIALS_FULL_URI",
  "AWS_WEB_IDENTITY_TOKEN_FILE"
]

export const hasRoleVariables = (environment: Environment): boolean =>
  firstOf(...roleVariables.map((name) => environment[name])) !== undefined

/**
 * The timeout for requests to STS. The SDK sets no timeout itself, and a hanging connection would keep the process
 * alive.
 */
const requestMsMax = 10_000

/**
 * Matches what the SDK logs for a provider that the user has not set up. Such lines are not shown as causes of a
 * failure.
 */
const routine =
  /skipping|environment variable credentials|configuration not specified|not contain credential_process|could not be found in shared|from any providers/i
const causesMax = 4

const statusOf = (error: unknown): number =>
  Predicate.hasProperty(error, "$metadata") && Predicate.hasProperty(error.$metadata, "httpStatusCode")
    ? Number(error.$metadata.httpStatusCode)
    : 0

const sdk = Effect.tryPromise({
  try: () => loadAwsSdk(),
  catch: (error) =>
    new ArchiveError({
      reason: "denied",
      message: `profiles and roles cannot be read (${causeOf(error)}). Or set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or pass s3.credentials`
    })
})

export const loadFromChain = (region: string, environment: Environment): Effect.Effect<unknown, ArchiveError> =>
  Effect.flatMap(sdk, ({ defaultProvider }) => {
    const secrets = [environment["AWS_CONTAINER_AUTHORIZATION_TOKEN"]]
    // Collect the providers' errors through the logger, because the chain's own error says only that no provider has
    // succeeded.
    const causes = new Set<string>()
    const debug = (line: unknown): void => {
      const cause = /^@smithy\/property-provider \S+ (.*)/s.exec(String(line))?.[1]
      if (cause !== undefined && !routine.test(cause) && causes.size < causesMax) causes.add(causeOf(cause, secrets))
    }
    return Effect.tryPromise({
      try: async () => {
        // Create a new provider each time. It has no cached credentials, so Renewal.ts alone decides when to renew.
        return defaultProvider({
          ignoreCache: true,
          logger: { debug, info: debug, warn: debug, error: debug },
          // STS is called in this region, unless the profile names a region.
          parentClientConfig: { region },
          clientConfig: { requestHandler: { requestTimeout: requestMsMax, throwOnRequestTimeout: true } }
        })()
      },
      catch: (error) => {
        const isOfChain = Predicate.hasProperty(error, "tryNextLink")
        const cause =
          isOfChain && causes.size > 0
            ? [...causes].map((one) => one.replace(/\.$/, "")).join("; ")
            : causeOf(error, secrets)
        if (isOfChain && !hasRoleVariables(environment)) {
          const message = `no credentials were found (${cause}). Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE, or give the machine a role`
          return new ArchiveError({ reason: "denied", message })
        }
        const reason = [401, 403].includes(statusOf(error)) ? "denied" : "unreachable"
        return new ArchiveError({ reason, message: `the profile or role gave no credentials: ${cause}` })
      }
    })
  })
