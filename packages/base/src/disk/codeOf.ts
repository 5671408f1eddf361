/** Returns the `code` of a file system or library error, or an empty string if it has no code. */
export const codeOf = (cause: unknown): string =>
  typeof cause === "object" && cause !== null && "code" in cause && typeof cause.code === "string" ? cause.code : ""

/** True if the system or the runtime's permissions have refused a call. */
export const isDenied = (cause: unknown): boolean =>
  ["EACCES", "EPERM", "ERR_ACCESS_DENIED"].includes(codeOf(cause)) ||
  (cause instanceof Error && cause.name === "NotCapable")
