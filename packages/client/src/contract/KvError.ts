/** Re-exports KvError, the error type of the clients, and has helpers that convert a store's refusal into a KvError. */
import { codeOfText, isOverLimit } from "@reefkv/wire"

export type { KvErrorCode, KvErrorReason } from "@reefkv/wire"
export { invalidArgument, KvError } from "@reefkv/wire"

export const nothingWritten = "; nothing was written"

/** Returns the text of a store's refusal. If a size limit was exceeded, it adds that nothing was written. */
export const explained = (text: string): string => (isOverLimit(text) ? `${text}${nothingWritten}` : text)

/** The reason of an error that a store has put into a reply as text: `denied` or `refused`. */
export const reasonOfText = (text: string): "denied" | "refused" =>
  codeOfText(text) === "missing-right" ? "denied" : "refused"
