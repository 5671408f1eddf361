/** Makes the texts of servers and of credential providers safe for messages. */
import { terminalLine } from "@reefkv/wire"
import { Predicate } from "effect"

const quotedLengthMax = 300

export const hidden = (text: string, secrets: ReadonlyArray<string | undefined>): string =>
  secrets
    // A proxy can quote a request in the form of a URL.
    .flatMap((secret) => (secret ? [secret, encodeURIComponent(secret.toWellFormed())] : []))
    .sort((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, "[hidden]"), text)

export const quoted = (text: string): string => terminalLine(text.slice(0, quotedLengthMax).toWellFormed())

const isLikeKey = (word: string): boolean =>
  /^[0-9a-f]+$/.test(word) || (/[a-z]/.test(word) && word.replace(/[^A-Z]/g, "").length > word.length / 5)

/** A provider that fails can quote a secret that this process has never received. */
export const causeOf = (error: unknown, secrets: ReadonlyArray<string | undefined> = []): string => {
  const name = Predicate.hasProperty(error, "name") ? String(error.name) : "Error"
  // A parser quotes its input.
  if (name === "SyntaxError") return "an answer is not valid JSON"
  const message = Predicate.hasProperty(error, "message") ? String(error.message) : String(error)
  // The runtime quotes the arguments and the output of a process.
  const text = message.replace(
    /Command failed:.*/s,
    "its command, such as a credential_process, has failed; run it to see why"
  )
  const cleared = hidden(text, secrets).replace(/[\w+/=-]{32,}/g, (word) => (isLikeKey(word) ? "[hidden]" : word))
  return quoted(name === "Error" ? cleared : `${name}: ${cleared}`)
}
