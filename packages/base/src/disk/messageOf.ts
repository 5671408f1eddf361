/** The message of a thrown value, for this package and the engines, which must not import the one in `wire`. */
export const messageOf = (thrown: unknown): string => (thrown instanceof Error ? thrown.message : String(thrown))
