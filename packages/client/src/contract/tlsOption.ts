/**
 * Validates the option `tls`, for untyped programs. Error messages never include a value, because it may be a private
 * key.
 */
import { isBytes, shownType } from "@reefkv/wire"

/** Returns the error message for a field of `tls` that is empty or not a string. */
export const wrongPemText = (name: string, value: unknown): string => {
  const found = typeof value === "string" ? "an empty string" : shownType(value)
  const advice = isBytes(value) ? '. Give the path, or use readFileSync(path, "utf8")' : ""
  return `tls.${name} must be a string with the path or the content of a PEM file, got ${found}${advice}`
}

export const wrongTls = (files: object): string | undefined => {
  if (typeof files !== "object" || isBytes(files)) {
    return `tls must be an object with ca, cert and key, got ${shownType(files)}`
  }
  for (const [name, value] of Object.entries(files)) {
    if (!["ca", "cert", "key"].includes(name)) return `tls: unknown option ${name}; valid options are ca, cert, key`
    if (typeof value !== "string") return wrongPemText(name, value)
  }
  return undefined
}
