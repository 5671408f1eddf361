/**
 * Defines a configuration key: its type, default and description. The TOML keys, the environment variables, the flags
 * and the example file are all derived from tables of such keys.
 */
import { counted, parseDuration, unitMs } from "@reefkv/wire"
import { parseSize } from "@reefkv/wire/parseSize"
import { Effect, Schema, SchemaIssue, SchemaTransformation } from "effect"

/** The values of the keys that the user has set in one section. */
export type Given = Readonly<Record<string, unknown>>

export interface Key<A> {
  /** The form of a valid value, for errors and the example file. */
  readonly expects: string
  readonly defaultText: string
  readonly doc: string
  /** Decodes the text of the value. */
  readonly schema: Schema.Codec<A, string>
  /**
   * Resolves a value that names a file, and returns the text to decode instead. `configFile` is the configuration file
   * that contains the value, if any. Throws an Error if the named file does not exist.
   */
  readonly locate?: (written: string, configFile: string | undefined) => string
  /** In TOML the value may also be a table. */
  readonly isPairs?: true
  /** On the command line, the flag without a value means true. */
  readonly isSwitch?: true
  /** Returns a warning if a size in bytes seems to be missing its unit, and undefined otherwise. */
  readonly missingUnit?: (written: string) => string | undefined
  /**
   * Computes the value of a key that depends on other keys. `given` has the keys that are set in its section, and `all`
   * has those of every section.
   */
  readonly resolve?: (given: Given, all: Readonly<Record<string, Given>>) => A
}

/** Defines a section whose unset keys are derived by `complete` from the keys that are set. */
export const following = <Section extends object>(
  complete: (given: Partial<Section>, all: Readonly<Record<string, Given>>) => Section,
  keys: { readonly [Name in keyof Section]: Key<Section[Name]> }
): { readonly [Name in keyof Section]: Key<Section[Name]> } => {
  const resolving: { [Name in keyof Section]: Key<Section[Name]> } = { ...keys }
  for (const name of Object.keys(keys) as Array<keyof Section>) {
    // Each given value was decoded by its own key.
    resolving[name] = { ...keys[name], resolve: (given, all) => complete(given as Partial<Section>, all)[name] }
  }
  return resolving
}

/** A key whose text is read by a function, which returns undefined for an invalid value. */
export const readBy = <A>(
  expects: string,
  defaultText: string,
  doc: string,
  target: Schema.Codec<A, A>,
  read: (text: string) => A | undefined
): Key<A> => {
  const transformation = SchemaTransformation.transformEffect({
    decode: (text: string, options) => {
      const value = read(text.trim())
      return value === undefined
        ? Effect.fail(new SchemaIssue.InvalidValue({ message: `expected ${expects}` }, text, options))
        : Effect.succeed(value)
    },
    encode: (value: A) => Effect.succeed(String(value))
  })
  return { expects, defaultText, doc, schema: Schema.String.pipe(Schema.decodeTo(target, transformation)) }
}

export const text = (defaultText: string, doc: string): Key<string> => ({
  expects: "text",
  defaultText,
  doc,
  schema: Schema.String
})

export const integer = (defaultValue: number, doc: string): Key<number> =>
  readBy("an integer", String(defaultValue), doc, Schema.Number, (written) =>
    /^-?\d+$/.test(written) ? safe(Number(written)) : undefined
  )

export const flag = (defaultValue: boolean, doc: string): Key<boolean> =>
  readBy("true or false", String(defaultValue), doc, Schema.Boolean, (written) =>
    /^(true|false)$/i.test(written) ? written.toLowerCase() === "true" : undefined
  )

export const choice = <const L extends readonly [string, ...Array<string>]>(
  choices: L,
  defaultValue: L[number],
  doc: string
): Key<L[number]> =>
  readBy<L[number]>(`one of ${choices.join(", ")}`, defaultValue, doc, Schema.Literals(choices), (written) =>
    choices.find((one) => one.toLowerCase() === written.toLowerCase())
  )

/**
 * A duration in milliseconds. The text has a unit (`100ms`, `3s`, `10m`, `2h`, `1d`), or several units as in Go
 * (`1h30m0s`).
 */
export const durationMs = (defaultMs: number, doc: string): Key<number> =>
  readBy('a duration such as "100ms", "3s", "10m"', formatDuration(defaultMs), doc, Schema.Number, (written) => {
    const ms = parseDuration(written)
    // Round away floating-point error, because 1.1 * 1000 is not exactly a whole number.
    return ms === undefined ? undefined : safe(Number(ms.toFixed(6)))
  })

export const MIB = 1024 ** 2

const size = (expects: string, plainUnit: "B" | "MiB", defaultBytes: number, doc: string): Key<number> =>
  readBy(expects, formatSize(defaultBytes), doc, Schema.Number, (written) => parseSize(written, plainUnit))

/** A larger number without a unit is unlikely to mean MiB, so it gets no warning. */
const forgottenUnitMax = 9_999
/** A size without a unit gets a warning if it is more than this many times smaller than the usual size. */
const implausibleFactor = 256

export const missingUnitFor =
  (usualBytes: number) =>
  (written: string): string | undefined => {
    const bytes = /^\d+$/.test(written) ? Number(written) : 0
    if (bytes === 0 || bytes > forgottenUnitMax || bytes * implausibleFactor >= usualBytes) return undefined
    const unit = usualBytes < MIB ? "KiB" : "MiB"
    return `has no unit, so it means ${counted(bytes, "byte")}. For ${unit}, write "${bytes}${unit}"`
  }

/** A size in bytes. The text is a number with an optional unit (`96MiB`, `1.5GiB`, `512kB`). */
export const sizeBytes = (defaultBytes: number, doc: string): Key<number> => ({
  ...size('a size such as "96MiB", "512KiB" or a number of bytes', "B", defaultBytes, doc),
  // A default of 0 stands for a computed size of many MiB.
  missingUnit: missingUnitFor(defaultBytes || Number.POSITIVE_INFINITY)
})

/** As `sizeBytes`, but a number without a unit means MiB, as in PD's file. */
export const sizeMib = (defaultBytes: number, doc: string): Key<number> =>
  size('a size such as "20MiB", "512KiB" or a number of MiB', "MiB", defaultBytes, doc)

const items = (written: string): Array<string> =>
  written
    .split(",")
    .map((item) => item.trim())
    .filter((item) => item.length > 0)

/** Items separated by commas; in TOML also an array. */
export const list = (defaultItems: ReadonlyArray<string>, doc: string): Key<ReadonlyArray<string>> =>
  readBy('a list such as "a,b"', defaultItems.join(","), doc, Schema.Array(Schema.String), items)

/** A list of `key=value` items. In TOML it can also be a table, like TiKV's labels. */
export const pairs = (doc: string): Key<ReadonlyArray<string>> => ({ ...list([], doc), isPairs: true })

/** A number from 0 to 1. */
export const ratio = (defaultValue: number, doc: string): Key<number> =>
  readBy("a number from 0 to 1", String(defaultValue), doc, Schema.Number, (written) => {
    const value = written === "" ? Number.NaN : Number(written)
    return value >= 0 && value <= 1 ? value : undefined
  })

/** Store ids separated by commas. */
export const storeIds = (defaultIds: ReadonlyArray<number>, doc: string): Key<ReadonlyArray<number>> =>
  readBy('store ids such as "1,4"', defaultIds.join(","), doc, Schema.Array(Schema.Number), (written) => {
    const ids = items(written).map(Number)
    return ids.every((id) => Number.isSafeInteger(id) && id > 0) ? ids : undefined
  })

const safe = (value: number): number | undefined => (Number.isSafeInteger(value) ? value : undefined)

/** Formats an amount with the first unit in `units` that divides it evenly. */
const withUnit = (amount: number, units: Readonly<Record<string, number>>, smallest: string): string => {
  const [unit, factor] = Object.entries(units).find(([, one]) => amount >= one && amount % one === 0) ?? [smallest, 1]
  return `${amount / factor}${unit}`
}

export const formatDuration = (ms: number): string => withUnit(ms, unitMs, "ms")

export const formatSize = (bytes: number): string => withUnit(bytes, { GiB: 1024 * MIB, MiB: MIB, KiB: 1024 }, "B")
