/** SQLite skips a temporary folder that it cannot use, and would put the unencrypted rows into another folder. */
import { accessSync, constants } from "node:fs"
import { errorIn } from "@reefkv/database/internal"
import { codeOf } from "@reefkv/disk"
import { textOf } from "@reefkv/format"

/** On Windows, SQLite reads neither, and has no other folder to fall back to. */
const variables = process.platform === "win32" ? [] : ["SQLITE_TMPDIR", "TMPDIR"]

interface DenoPermissions {
  readonly querySync: (permission: { readonly name: "env"; readonly variable: string }) => { readonly state: string }
}

/** Without the permission, Deno would throw or ask its user. */
const mayRead = (variable: string): boolean => {
  const { Deno } = globalThis as { readonly Deno?: { readonly permissions: DenoPermissions } }
  return Deno === undefined || Deno.permissions.querySync({ name: "env", variable }).state === "granted"
}

/** Unlike these, a refusal by the runtime's permissions says nothing about what SQLite can do. */
const ofTheFolder = ["ENOENT", "ENOTDIR", "ELOOP", "EACCES", "EPERM", "EROFS"]

/** Returns an error if the environment names a temporary folder in which no file can be created. */
export const temporaryFolderError = (): Error | undefined => {
  const variable = variables.find((name) => mayRead(name) && process.env[name])
  try {
    // The slash makes the call fail for a file.
    if (variable !== undefined) accessSync(`${process.env[variable]}/`, constants.W_OK | constants.X_OK)
    return undefined
  } catch (error) {
    if (!ofTheFolder.includes(codeOf(error))) return undefined
    const advice = `The temporary folder (${variable}) must exist and be writable`
    return errorIn("sql", `cannot write the copy: ${textOf(error)}. ${advice}`, "refused")
  }
}
