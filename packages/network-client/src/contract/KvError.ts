/** The error of the clients, and how a refusal of a store becomes one. */
import { isOverLimit } from "@reefkv/wire"
import { codeOfText } from "@reefkv/wire/internal"

export type { KvErrorCode, KvErrorReason } from "@reefkv/wire/internal"
export { invalidArgument, KvError } from "@reefkv/wire/internal/KvError"

export const nothingWritten = "; nothing was written"

/** A store's refusal. One for a size says that the data is unchanged. */
export const explained = (text: string): string => (isOverLimit(text) ? `${text}${nothingWritten}` : text)

/** The reason of an error that a store has put into a reply as text: `denied` or `refused`. */
export const reasonOfText = (text: string): "denied" | "refused" =>
  codeOfText(text) === "missing-right" ? "denied" : "refused"
