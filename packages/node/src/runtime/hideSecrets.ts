/**
 * Redacts keys and tokens from a command's error messages, whichever flag or environment variable they were given in.
 */
import { looksSecret, passwordInUrl } from "@reefkv/wire"

/**
 * Matches the parts of a secret to hide: runs of at least 12 base64 characters. Shorter runs reveal too little, and
 * could be ordinary words of the message.
 */
const secretPart = /[\w+/=-]{12,}/g

/** Finds the secrets in the arguments and the environment, and returns a function that hides them in a text. */
export const hidingSecretsOf = (
  args: ReadonlyArray<string>,
  env: Readonly<Record<string, string | undefined>>
): ((text: string) => string) => {
  // Join the arguments before looking for PEM blocks, because a shell splits an unquoted key into several arguments.
  const pems = args.join("\n").match(/-----BEGIN[\s\S]*?(?:-----END|$)/g) ?? []
  const variables = Object.entries(env).flatMap(([name, value = ""]) => (name.startsWith("REEFKV_") ? [value] : []))
  const values = [...args.map((arg) => arg.replace(/^--[a-z][\w.-]*=/, "")), ...variables].filter(looksSecret)
  const parts = [...pems, ...values].flatMap(
    (secret) => passwordInUrl.exec(secret)?.[1] ?? secret.replaceAll("-----", " ").match(secretPart) ?? []
  )
  return (text) => parts.reduce((rest, part) => rest.replaceAll(part, "[hidden]"), text)
}
