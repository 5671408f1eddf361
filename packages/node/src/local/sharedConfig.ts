/** A store's configuration file, for a command that starts several stores with the same settings. */

import type { singleStoreKeys } from "@reefkv/server"
import { ConfigProblems, decodeAndAdjust, keyName, storeKeys, type Table } from "@reefkv/server"
import { Effect, Option } from "effect"
import { Flag } from "effect/cli"
import { readToml } from "../settings/command.ts"
import { textFlag } from "../settings/textFlag.ts"

type Settings = Readonly<Record<string, string>>

export const sharedConfigFlag = textFlag("config").pipe(
  Flag.withDescription(
    "Read the settings of all stores from this TOML file, which has the keys of a store. A flag overrides the file. Addresses and storage.data-dir are refused"
  ),
  Flag.optional
)

const singleStoreReasons: Readonly<Record<(typeof singleStoreKeys)[number], string>> = {
  "server.addr": "several stores cannot share an address",
  "server.advertise-addr": "several stores cannot share an address",
  "server.status-addr": "several stores cannot share an address",
  "pd.endpoints": "the stores join the scheduler that this command starts, whose port is --port",
  "storage.data-dir": "several stores cannot share a directory. --data names a directory for all of them"
}

const sizeKeys: ReadonlySet<string> = new Set(
  Object.entries<Table[string]>(storeKeys).flatMap(([section, keys]) =>
    Object.keys(keys).flatMap((key) => (keys[key]?.missingUnit === undefined ? [] : [keyName(section, key)]))
  )
)

export interface SharedConfigOptions {
  readonly path: Option.Option<string>
  /** The values of the command's own flags, by the names of the keys that they override. */
  readonly flags: Readonly<Record<string, string | undefined>>
  /**
   * The explanation for the error if the file has security settings. They are refused because the command's scheduler
   * and clients would need them too.
   */
  readonly aboutTls: string
  readonly isOneProcess: boolean
}

/**
 * Reads the file and applies the flags. Logs the file's warnings, and fails with all its problems. In the result,
 * `settings` has only the keys that the file or a flag sets, in the form of a store's flags, and `values` has all keys.
 */
export const readSharedConfig = Effect.fnUntraced(function* (options: SharedConfigOptions) {
  const path = Option.getOrUndefined(options.path)
  const toml = path === undefined ? undefined : { path, text: yield* readToml(path) }
  const flags = Object.fromEntries(
    Object.entries(options.flags).flatMap(([name, text]) => (text === undefined ? [] : [[name, text] as const]))
  )
  const { adjustments, values, written } = yield* decodeAndAdjust(storeKeys, { toml, flags })
  const reasons: Settings = {
    ...singleStoreReasons,
    ...(options.isOneProcess && values.storage.memory !== 0
      ? { "storage.memory": "the stores share one process. storage.cache-size sets the cache of each" }
      : {}),
    ...(values.log.format === "text" ? {} : { "log.format": "this command prints only text" })
  }
  const problems: Array<string> = []
  const settings: Record<string, string> = {}
  for (const [name, { isInFile, text }] of written) {
    // Skip empty values and the default of `cert-end-warning`. The example file contains them, and they change nothing.
    if (
      text.trim() === "" ||
      (name === "security.cert-end-warning" && text === storeKeys.security.certEndWarningMs.defaultText)
    )
      continue
    // The command reads this key from `values`, and applies it to all of its listeners.
    if (name === "security.insecure") continue
    const reason = reasons[name] ?? (name.startsWith("security.") ? options.aboutTls : undefined)
    if (isInFile && reason !== undefined) problems.push(`${name} (${path}) cannot be used here: ${reason}`)
    // Add the unit to a size without a unit, so that each store does not repeat the warning about it.
    settings[name] = sizeKeys.has(name) ? text.trim().replace(/^\d+$/, "$&B") : text
  }
  if (problems.length > 0) return yield* new ConfigProblems({ problems })
  for (const { isWarning, text } of adjustments) if (isWarning) yield* Effect.logWarning(text)
  // Pass on the resolved engine. The path of an engine's module is relative to the configuration file, whose location
  // the stores do not know.
  if (written.has("storage.engine")) settings["storage.engine"] = values.storage.engine
  return { settings: settings as Settings, values }
})
