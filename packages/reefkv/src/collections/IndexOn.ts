/** The types of the fields and paths that an index can name. */
import type { KeyPart } from "@reefkv/format"

type Ordered = KeyPart | Date | null | undefined

/** Objects that a path does not enter. */
type Closed = Date | RegExp | ArrayBuffer | ArrayBufferView | ReadonlyMap<unknown, unknown>

type Elements<Element> = ReadonlyArray<Element> | ReadonlySet<Element>

/**
 * The compiler lists and checks the paths with up to three names. Each further name multiplies their number by that of the nested
 * objects, and a recursive type has no end.
 */
type NamesMax = 3
/** Longer paths are checked at run time. A search has the type of their values all the same. */
type LongPath = `${string}.${string}.${string}.${string}`
/** Of arrays directly in arrays. */
type ArraysMax = 3

type Count = ReadonlyArray<0>

/** What can follow a path that has led to `Value`: nothing, `[]…` or `.name…`. */
type Tails<Value, Names extends Count, Arrays extends Count = []> = 0 extends 1 & Value
  ? ""
  : Value extends null | undefined
    ? never
    : Value extends Ordered
      ? ""
      : Value extends Elements<infer Element>
        ? Arrays["length"] extends ArraysMax
          ? never
          : `[]${Tails<Element, Names, [...Arrays, 0]>}`
        : Names["length"] extends NamesMax
          ? never
          : `.${Paths<Value, Names>}`

/** All paths into an object, or into each member of a union. */
type Paths<Value, Names extends Count> = Value extends Closed | Elements<unknown>
  ? never
  : Value extends object
    ? { [Name in keyof Value & string]: `${Name}${Tails<Value[Name], [...Names, 0]>}` }[keyof Value & string]
    : never

/** The fields of a value that can have an index. Rows without the field are not in the index. */
export type IndexableField<Value> = {
  [Field in keyof Value & string]: Value[Field] extends Ordered ? Field : never
}[keyof Value & string]

/** A text with more than one step. */
export type PathLike = `${string}.${string}` | `${string}[]`

/** A field, or a path to a nested field or to the elements of an array or a Set: `address.city`, `tags[]`, `items[].sku`. */
export type IndexPath<Value> = IndexableField<Value> | Extract<Paths<Value, []>, PathLike> | LongPath

/**
 * One field or path, or several: `["user", "createdAt"]`, of which at most one has `[]`. Rows that lack a later field come first, and
 * never collide in a unique index.
 */
export type IndexOn<Value> =
  | IndexPath<Value>
  | readonly [IndexPath<Value>, IndexPath<Value>, ...ReadonlyArray<IndexPath<Value>>]

type PropertyOf<Value, Name> = Value extends unknown ? (Name extends keyof Value ? Value[Name] : never) : never
type ElementOf<Value> = Value extends Elements<infer Element> ? Element : never

type Follow<Value, Path> = Path extends `${infer Head}.${infer Rest}`
  ? Follow<Follow<Value, Head>, Rest>
  : Path extends `${infer List}[]`
    ? ElementOf<Follow<Value, List>>
    : PropertyOf<Value, Path>

/** The type of the values in the index of a field or path. */
export type ValueAt<Value, Path> = Path extends keyof Value ? Value[Path] : Extract<Follow<Value, Path>, Ordered>
