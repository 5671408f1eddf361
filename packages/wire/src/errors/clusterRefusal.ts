/**
 * The text with which a scheduler refuses clients if its cluster's start has found a conflict with the backup's
 * archive. The status is UNAVAILABLE, which TiKV's clients retry. Our client recognizes the text, and fails at once.
 */
import type { KvErrorCode } from "./KvErrorCode.ts"

export const clusterRefusalCodes: ReadonlyArray<KvErrorCode> = [
  "archive-in-use",
  "behind-archive",
  "half-restored",
  "wrong-key"
]

export const clusterRefusalText = (cause: string, code: KvErrorCode | undefined): string =>
  `the cluster refuses to serve${code === undefined ? "" : ` (${code})`}: ${cause}`

/** Returns undefined unless the text is such a refusal. */
export const clusterRefusalIn = (text: string): { readonly code: KvErrorCode | undefined } | undefined => {
  const found = /^the cluster refuses to serve(?: \(([a-z-]+)\))?: /.exec(text)
  return found === null ? undefined : { code: clusterRefusalCodes.find((code) => code === found[1]) }
}
