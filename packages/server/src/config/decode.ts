/**
 * Decodes a configuration: takes a table of keys and the content of a TOML file, the environment and flags, and returns
 * typed values. If there are problems, it fails with all of them; each says the key, its source, the expected form and the
 * value. A flag overrides the environment, the environment overrides the file, and the file overrides the default.
 */

import { isServiceVariable, wrapWords } from "@reefkv/wire"
import { Effect, Result, Schema } from "effect"
import type { Given, Key } from "./key.ts"
import { planOfKeys } from "./memoryKeys.ts"
import { parseTomlFile } from "./toml.ts"
import { unusedValues, type Written } from "./unusedValues.ts"

/**
 * Configuration keys grouped in sections. Section and key names are camelCase here, kebab-case in files and flags, and
 * upper-case in the environment.
 */
export type Table = Readonly<Record<string, Readonly<Record<string, Key<unknown>>>>>

export type Values<T extends Table> = {
  readonly [S in keyof T]: { readonly [K in keyof T[S]]: T[S][K] extends Key<infer A> ? A : never }
}

export interface Sources {
  readonly toml?: { readonly path: string; readonly text: string } | undefined
  readonly env?: Readonly<Record<string, string | undefined>> | undefined
  /** Maps a flag's name without leading dashes (`raftstore.region-max-size`) to its value. */
  readonly flags?: Readonly<Record<string, string>> | undefined
}

export class ConfigProblems extends Schema.TaggedError<ConfigProblems>()("ConfigProblems", {
  problems: Schema.Array(Schema.String),
  /**
   * True if the settings may be right, and only a file or the credentials that they name cannot be used at the moment.
   * The process then does not exit with 2, after which a service manager would never start it again.
   */
  mayPass: Schema.optionalKey(Schema.Boolean)
}) {
  override get message(): string {
    return this.problems.join("\n")
  }
}

const envPrefix = "REEFKV_"

export const kebab = (name: string): string => name.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`)
/** The unit is part of the name in code, and part of the value in a file: `raftTickMs` is `raft-tick = "100ms"`. */
export const keyPart = (key: string): string => kebab(key.replace(/Ms$/, "").replace(/Bytes$/, "Size"))
export const keyName = (section: string, key: string): string => `${kebab(section)}.${keyPart(key)}`
export const envName = (section: string, key: string): string =>
  envPrefix + `${kebab(section)}_${keyPart(key)}`.replaceAll("-", "_").toUpperCase()

/**
 * The REEFKV_ variables that are not configuration keys. They are ignored, because tools and other servers may use them
 * in the same environment.
 */
const othersVariables: ReadonlySet<string> = new Set([
  "REEFKV_PD",
  "REEFKV_CA",
  "REEFKV_CERT",
  "REEFKV_KEY",
  "REEFKV_TOKEN",
  "REEFKV_BACKUP_KEY",
  "REEFKV_BACKUP_OLD_KEYS",
  "REEFKV_S3_SERVER_SIDE_ENCRYPTION",
  "REEFKV_S3_KMS_KEY_ID",
  "REEFKV_KV_CONNECT_TOKEN"
])

/** A log message about a key whose effective value is neither the configured value nor the default. */
export interface Adjustment {
  /** True if the user set the key but its value is not used as given. */
  readonly isWarning: boolean
  readonly text: string
}

/** Decodes all keys; fails with all problems at once. An unknown variable that starts with REEFKV_ is a problem too. */
export const decodeConfig = <T extends Table>(table: T, sources: Sources): Effect.Effect<Values<T>, ConfigProblems> =>
  Effect.gen(function* () {
    const { adjustments, values } = yield* decodeAndAdjust(table, sources)
    for (const { isWarning, text } of adjustments) if (isWarning) yield* Effect.logWarning(text)
    return values
  })

/**
 * Like `decodeConfig`, but also returns the adjustments made by the rules between keys, and the text of each key that
 * is set.
 */
export const decodeAndAdjust = Effect.fnUntraced(function* <T extends Table>(table: T, sources: Sources) {
  const problems: Array<string> = []
  const written = new Map<string, Written>()
  readToml(table, sources, written, problems)
  readEnv(table, sources, written, problems)
  readFlags(table, sources, written, problems)

  let missingFiles = 0
  const unitWarnings: Array<string> = []
  const defaults = new Map<string, string>()
  const values: Record<string, Record<string, unknown>> = {}
  for (const [section, keys] of Object.entries(table)) {
    const decoded: Record<string, unknown> = {}
    values[section] = decoded
    for (const [key, spec] of Object.entries(keys)) {
      const name = keyName(section, key)
      defaults.set(name, spec.defaultText)
      const found = written.get(name)
      const given = found?.text ?? spec.defaultText
      const decodedKey = decodeKey(spec, given, found?.isInFile ? found.where : undefined)
      const subject = `${name} (${found?.where ?? "default"})`
      const missingUnit = spec.missingUnit?.(given.trim())
      if (Result.isFailure(decodedKey)) {
        const { isOfFile, problem } = decodedKey.failure
        if (isOfFile) missingFiles++
        problems.push(`${subject}: ${problem}${missingUnit === undefined ? "" : `. It ${missingUnit}`}`)
        continue
      }
      decoded[key] = decodedKey.success
      // A missing unit is only a warning, because a file that an earlier release accepted may contain such a size.
      if (missingUnit !== undefined) unitWarnings.push(`${subject} ${missingUnit}`)
    }
  }
  const unused = unusedValues(written, defaults, sources.env?.["REEFKV_BACKUP_KEY"] !== undefined)
  problems.push(...unused.problems)
  if (problems.length > 0) return yield* new ConfigProblems({ problems, mayPass: missingFiles === problems.length })
  const givenIn = (section: string): Given =>
    Object.fromEntries(Object.entries(values[section]!).filter(([key]) => written.has(keyName(section, key))))
  const all = Object.fromEntries(Object.keys(table).map((section) => [section, givenIn(section)]))
  const adjustments = Object.entries(table).flatMap(([section, keys]) => adjust(section, keys, values[section]!, all))
  adjustments.push(...[...unitWarnings, ...unused.warnings].map((text) => ({ isWarning: true, text })))
  // Each value was decoded by its own key, so the record has the table's shape.
  return { values: values as Values<T>, adjustments, written: written as ReadonlyMap<string, Written> }
})

const decodeKey = (key: Key<unknown>, text: string, file: string | undefined) => {
  const invalid = { problem: `expected ${key.expects}, got "${text}"`, isOfFile: false }
  return Result.flatMap(
    Result.try({
      try: () => key.locate?.(text.trim(), file) ?? text,
      // For a plain word, the error only lists the valid choices, as it does for any other key.
      catch: (error) =>
        /^[a-z]*$/i.test(text)
          ? invalid
          : { problem: `"${text}" cannot be used: ${(error as Error).message}`, isOfFile: true }
    }),
    (located) => Result.mapError(Schema.decodeUnknownResult(key.schema)(located), () => invalid)
  )
}

/**
 * Applies the rules between keys to the `values` of one section, in place. Returns a message for each changed value.
 */
const adjust = (
  section: string,
  keys: Table[string],
  values: Record<string, unknown>,
  all: Readonly<Record<string, Given>>
): ReadonlyArray<Adjustment> => {
  const given = all[section] ?? {}
  const isInContainer = !all.storage?.memory && planOfKeys(all).batchShare < 1
  const constraints = `${isInContainer ? "the container's memory limit and " : ""}the configured settings`
  return Object.entries(keys).flatMap(([key, { resolve }]) => {
    const value = resolve?.(given, all) ?? values[key]
    if (String(value) === String(values[key])) return []
    values[key] = value
    const isWarning = key in given
    const why = isWarning
      ? "the highest value that is allowed"
      : `adjusted from its default to be compatible with ${constraints}`
    return [{ isWarning, text: `${keyName(section, key)} is ${value}${key.endsWith("Ms") ? "ms" : ""}, ${why}` }]
  })
}

const names = (table: Table): Map<string, string> => {
  const all = new Map<string, string>()
  for (const [section, keys] of Object.entries(table)) {
    for (const key of Object.keys(keys)) all.set(keyName(section, key), envName(section, key))
  }
  return all
}

const kindOf = (value: unknown): string =>
  value instanceof Date ? "a date; write text in quotes" : Array.isArray(value) ? "a nested array" : "a table"

const partsOf = (value: unknown, isPairs: boolean): ReadonlyArray<unknown> => {
  if (Array.isArray(value)) return value
  if (!isPairs || typeof value !== "object" || value === null || value instanceof Date) return [value]
  return Object.entries(value).map(([key, one]) => (typeof one === "object" ? one : `${key}=${one}`))
}

const readToml = (table: Table, { toml }: Sources, written: Map<string, Written>, problems: Array<string>): void => {
  if (toml === undefined) return
  const document = Result.try({ try: () => parseTomlFile(toml), catch: (error) => (error as Error).message })
  if (Result.isFailure(document)) {
    problems.push(document.failure)
    return
  }
  const known = names(table)
  const ofPairs = new Set(
    Object.entries(table).flatMap(([section, keys]) =>
      Object.keys(keys).flatMap((key) => (keys[key]?.isPairs ? [keyName(section, key)] : []))
    )
  )
  for (const [section, body] of Object.entries(document.success)) {
    if (typeof body !== "object" || body === null || Array.isArray(body) || body instanceof Date) {
      problems.push(`${toml.path}: "${section}" must be in a section; sections: ${sectionNames(table)}`)
      continue
    }
    for (const [key, value] of Object.entries(body)) {
      const name = `${section}.${key}`
      if (!known.has(name)) problems.push(`${toml.path}: unknown key ${name}${suggestion(name, known.keys())}`)
      else {
        const parts = partsOf(value, ofPairs.has(name))
        const nested = parts.find((part) => typeof part === "object")
        if (nested === undefined) written.set(name, { text: parts.join(","), where: toml.path, isInFile: true })
        else problems.push(`${name} (${toml.path}): expected a single value, got ${kindOf(nested)}`)
      }
    }
  }
}

const readEnv = (table: Table, { env }: Sources, written: Map<string, Written>, problems: Array<string>): void => {
  if (env === undefined) return
  const byVariable = new Map([...names(table)].map(([name, variable]) => [variable, name]))
  for (const [variable, value] of Object.entries(env)) {
    if (!variable.startsWith(envPrefix) || value === undefined || othersVariables.has(variable)) continue
    if (isServiceVariable(variable, value)) continue
    const name = byVariable.get(variable)
    if (name === undefined)
      problems.push(`environment: unknown variable ${variable}${suggestion(variable, byVariable.keys())}`)
    else written.set(name, { text: value, where: `environment ${variable}` })
  }
}

const readFlags = (table: Table, { flags }: Sources, written: Map<string, Written>, problems: Array<string>): void => {
  const known = names(table)
  for (const [name, value] of Object.entries(flags ?? {})) {
    if (known.has(name)) written.set(name, { text: value, where: `flag --${name}`, isFlag: true })
    else problems.push(`unknown flag --${name}${suggestion(name, known.keys())}`)
  }
}

const sectionNames = (table: Table): string =>
  Object.keys(table)
    .map((section) => `[${kebab(section)}]`)
    .join(", ")

/** Suggests the known name with the smallest edit distance, unless that is too large. */
const suggestion = (name: string, known: Iterable<string>): string => {
  const distanceMax = 4
  const keyOf = (whole: string) => whole.slice(whole.indexOf(".") + 1)
  let best: string | undefined
  let bestDistance = distanceMax + 1
  for (const candidate of known) {
    // A key with the right name in the wrong section is the best match.
    const distance = keyOf(name) === keyOf(candidate) ? 0 : editDistance(name.toLowerCase(), candidate.toLowerCase())
    if (distance < bestDistance) {
      best = candidate
      bestDistance = distance
    }
  }
  return best === undefined ? "" : `; did you mean ${best}?`
}

const editDistance = (a: string, b: string): number => {
  let row = Array.from({ length: b.length + 1 }, (_, column) => column)
  for (let i = 1; i <= a.length; i++) {
    const next = [i]
    for (let j = 1; j <= b.length; j++) {
      next.push(Math.min(row[j]! + 1, next[j - 1]! + 1, row[j - 1]! + (a[i - 1] === b[j - 1] ? 0 : 1)))
    }
    row = next
  }
  return row[b.length]!
}

const exampleColumns = 80

/**
 * Returns a TOML file with all keys of the table, their descriptions and their default values. The keys named in
 * `commentedOut` are written as comments.
 */
export const exampleToml = (table: Table, commentedOut: ReadonlyArray<string> = []): string => {
  const lines: Array<string> = []
  for (const [section, keys] of Object.entries(table)) {
    lines.push(`[${kebab(section)}]`)
    for (const [key, spec] of Object.entries(keys)) {
      const comment = `${spec.doc} Expects ${spec.expects}. Environment: ${envName(section, key)}.`
      lines.push(...wrapWords(comment, exampleColumns - "# ".length).map((line) => `# ${line}`))
      const bare = /^(true|false|-?\d+)$/.test(spec.defaultText) && !spec.expects.startsWith("text")
      const setting = `${keyPart(key)} = ${bare ? spec.defaultText : JSON.stringify(spec.defaultText)}`
      lines.push(commentedOut.includes(keyName(section, key)) ? `# ${setting}` : setting, "")
    }
  }
  return lines.join("\n")
}
