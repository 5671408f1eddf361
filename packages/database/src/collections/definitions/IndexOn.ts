/** The types of the fields and paths that an index can name. */
import type { IndexWithOptions } from "../../format/indexPaths.ts"
import type { KeyPart } from "../../format/key.ts"

type Ordered = KeyPart | Date | null | undefined

/** The kinds of objects that an index path cannot look into. */
type Closed = Date | RegExp | ArrayBuffer | ArrayBufferView | ReadonlyMap<unknown, unknown>

type Elements<Element> = ReadonlyArray<Element> | ReadonlySet<Element>

/**
 * The compiler checks index paths with up to three names. The limit exists because each further name multiplies the
 * number of paths, and a recursive type has infinitely many.
 */
type NamesMax = 3
/** A path with more than three names is checked only at run time. Searches by such a path are still typed. */
export type LongPath = `${string}.${string}.${string}.${string}`
/** The compiler follows a path through at most this many directly nested arrays. */
type ArraysMax = 3

type Count = ReadonlyArray<0>

/** The possible continuations of a path that leads to `Value`: nothing, `[]…` or `.name…`. */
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

/** The fields of any member of a union. */
type FieldOfAny<Value> = Value extends unknown ? keyof Value & string : never

/** The fields of a value that can have an index. In a union, it is enough that one member has the field. */
export type IndexableField<Value> =
  | { [Field in keyof Value & string]: Value[Field] extends Ordered ? Field : never }[keyof Value & string]
  | { [Field in FieldOfAny<Value>]: PropertyOf<Value, Field> extends Ordered ? Field : never }[FieldOfAny<Value>]

/** A string that is a path, and not the name of a single field. */
type PathLike = `${string}.${string}` | `${string}[]`

/** A field, or a path to a nested field or to the elements of an array or a Set: `address.city`, `tags[]`, `items[].sku`. */
export type IndexPath<Value> = IndexableField<Value> | Extract<Paths<Value, []>, PathLike> | LongPath

/**
 * The definition of one index: a field or path, or several, such as `["user", "createdAt"]`. At most one of the paths
 * can contain `[]`. If a row lacks the second or a later field, it sorts before the rows that have that field, and
 * never collides in a unique index.
 */
export type IndexOn<Value> =
  IndexPath<Value> | readonly [IndexPath<Value>, IndexPath<Value>, ...ReadonlyArray<IndexPath<Value>>]

/** An element of `unique` or `index`. */
export type DeclaredIndex<Value> = IndexOn<Value> | IndexWithOptions<IndexOn<Value>>

type PropertyOf<Value, Name> = Value extends unknown ? (Name extends keyof Value ? Value[Name] : never) : never
type ElementOf<Value> = Value extends Elements<infer Element> ? Element : never

type Follow<Value, Path> = Path extends `${infer Head}.${infer Rest}`
  ? Follow<Follow<Value, Head>, Rest>
  : Path extends `${infer List}[]`
    ? ElementOf<Follow<Value, List>>
    : PropertyOf<Value, Path>

/** The type of the values in the index of a field or path. */
export type ValueAt<Value, Path> = Path extends keyof Value ? Value[Path] : Extract<Follow<Value, Path>, Ordered>

type WithValuesOf<Value, Path, Type> = Path extends `${string}[]${string}`
  ? never
  : Path extends PathLike
    ? ValueAt<Value, Path> extends Type
      ? Path
      : never
    : never

/**
 * The paths without `[]` whose values have the type `Type`. It is written with `keyof`, which makes it contravariant in
 * `Value`.
 */
export type PathOfType<Value, Type> = Value extends object
  ?
      | (keyof {
          [Name in keyof Value as WithValuesOf<Value, `${Name & string}${Tails<Value[Name], [0]>}`, Type>]: unknown
        } &
          string)
      | LongPath
  : never

/**
 * The ways in which a search can name the indexes `Field`: by the declaration, or by the `on` of an index with options.
 */
export type IndexName<Field> = Field | (Field extends { readonly on: infer On } ? On : never)

/**
 * The type `null` if the index `F` has the option `nulls`, and otherwise `never`. `Field` is the union of all indexes
 * of the collection.
 */
export type NullIn<Field, F> = Field extends { readonly on: infer On; readonly nulls?: infer Nulls }
  ? "nulls" extends keyof Field
    ? true extends Nulls
      ? F extends On
        ? null
        : never
      : never
    : never
  : never
