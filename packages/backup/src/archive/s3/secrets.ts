/** Redacts secrets from the texts of servers and credential providers, so that messages can quote them. */
import { terminalLine } from "@reefkv/wire"
import { Predicate } from "effect"

const quotedLengthMax = 300

export const hidden = (text: string, secrets: ReadonlyArray<string | undefined>): string =>
  secrets
    // Also hide the URL-encoded form, in which a proxy may quote the request.
    .flatMap((secret) => (secret ? [secret, encodeURIComponent(secret.toWellFormed())] : []))
    .sort((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, "[hidden]"), text)

export const quoted = (text: string): string => terminalLine(text.slice(0, quotedLengthMax).toWellFormed())

const isLikeKey = (word: string): boolean =>
  /^[0-9a-f]+$/.test(word) || (/[a-z]/.test(word) && word.replace(/[^A-Z]/g, "").length > word.length / 5)

/**
 * Returns the message of a credential provider's error, with secrets redacted. Anything that looks like a key is hidden
 * too, because a failing provider can quote a secret that this process has never received.
 */
export const causeOf = (error: unknown, secrets: ReadonlyArray<string | undefined> = []): string => {
  const name = Predicate.hasProperty(error, "name") ? String(error.name) : "Error"
  // Drop a parser's message, because it quotes its input, which may contain a secret.
  if (name === "SyntaxError") return "an answer is not valid JSON"
  const message = Predicate.hasProperty(error, "message") ? String(error.message) : String(error)
  // Drop the details of a failed command, because the runtime quotes its arguments and its output.
  const text = message.replace(
    /Command failed:.*/s,
    "its command, such as a credential_process, has failed; run it to see why"
  )
  const cleared = hidden(text, secrets).replace(/[\w+/=-]{32,}/g, (word) => (isLikeKey(word) ? "[hidden]" : word))
  return quoted(name === "Error" ? cleared : `${name}: ${cleared}`)
}
