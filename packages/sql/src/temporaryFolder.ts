/**
 * Checks the temporary folder that the environment names. If SQLite cannot use that folder, it silently puts the
 * unencrypted rows into another folder.
 */
import { accessSync, constants } from "node:fs"
import { codeOf } from "@reefkv/base"
import { errorIn, textOf } from "@reefkv/database"

/**
 * The environment variables that name the folder. On Windows, SQLite reads neither of them, and has no other folder to
 * fall back to.
 */
const variables = process.platform === "win32" ? [] : ["SQLITE_TMPDIR", "TMPDIR"]

interface DenoPermissions {
  readonly querySync: (permission: { readonly name: "env"; readonly variable: string }) => { readonly state: string }
}

/** Whether an environment variable may be read. Without the permission, Deno would throw or prompt its user. */
const mayRead = (variable: string): boolean => {
  const { Deno } = globalThis as { readonly Deno?: { readonly permissions: DenoPermissions } }
  return Deno === undefined || Deno.permissions.querySync({ name: "env", variable }).state === "granted"
}

/**
 * The error codes that show a problem with the folder itself. Other errors, such as a denial by the runtime's
 * permissions, say nothing about what SQLite can do.
 */
const ofTheFolder = ["ENOENT", "ENOTDIR", "ELOOP", "EACCES", "EPERM", "EROFS"]

/** Returns an error if the environment names a temporary folder in which no file can be created. */
export const temporaryFolderError = (): Error | undefined => {
  const variable = variables.find((name) => mayRead(name) && process.env[name])
  try {
    // The trailing slash makes the check fail if the path is a file.
    if (variable !== undefined) accessSync(`${process.env[variable]}/`, constants.W_OK | constants.X_OK)
    return undefined
  } catch (error) {
    if (!ofTheFolder.includes(codeOf(error))) return undefined
    const advice = `The temporary folder (${variable}) must exist and be writable`
    return errorIn("sql", `cannot write the copy: ${textOf(error)}. ${advice}`, "refused")
  }
}
