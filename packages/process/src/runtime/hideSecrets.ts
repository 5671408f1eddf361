/** Keeps keys and tokens that were given to a command out of its errors, whichever flag or variable has them. */
import { looksSecret, passwordInUrl } from "@reefkv/wire/internal"

/** Shorter runs of base64 tell too little, and could be words of the message. */
const secretPart = /[\w+/=-]{12,}/g

/** Returns a function that replaces these secrets in a text. */
export const hidingSecretsOf = (
  args: ReadonlyArray<string>,
  env: Readonly<Record<string, string | undefined>>
): ((text: string) => string) => {
  // Without quotes a shell makes an argument of each line of a key.
  const pems = args.join("\n").match(/-----BEGIN[\s\S]*?(?:-----END|$)/g) ?? []
  const variables = Object.entries(env).flatMap(([name, value = ""]) => (name.startsWith("REEFKV_") ? [value] : []))
  const values = [...args.map((arg) => arg.replace(/^--[a-z][\w.-]*=/, "")), ...variables].filter(looksSecret)
  const parts = [...pems, ...values].flatMap(
    (secret) => passwordInUrl.exec(secret)?.[1] ?? secret.replaceAll("-----", " ").match(secretPart) ?? []
  )
  return (text) => parts.reduce((rest, part) => rest.replaceAll(part, "[hidden]"), text)
}
