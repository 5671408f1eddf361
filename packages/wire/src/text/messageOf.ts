import { textOf } from "./shown.ts"

/** The message of a thrown value, which need not be an `Error`. */
export const messageOf = (thrown: unknown): string => (thrown instanceof Error ? thrown.message : textOf(thrown))
