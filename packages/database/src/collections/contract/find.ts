/** The types of `find`. */
import type { IndexPath, ValueAt } from "../definitions/IndexOn.ts"
import type { IndexFields } from "../definitions/indexEntries.ts"
import type { FindOptions, List } from "./List.ts"
import type { FieldOfType, Sortable, SortOptions } from "./reports.ts"

/** The fields and paths that a condition can name. */
type ConditionField<Value> = unknown extends Value ? string : IndexPath<Value> | FieldOfType<Value, Sortable>

/** A path that is too long for the compiler, or a field of unknown type, takes any value that has an order. */
type OrAny<Type> = NonNullable<unknown extends Type ? Sortable : [Type] extends [never] ? Sortable : Type>

type ConditionValue<Value, Field> = OrAny<ValueAt<Value, Field>>

/** The first argument of `find`: the value that each field or path must have. Null also matches a missing value. */
export type Equalities<Value> = { readonly [Field in ConditionField<Value>]?: ConditionValue<Value, Field> | null }

type FieldBounds<Value> = { readonly [Field in ConditionField<Value>]?: ConditionValue<Value, Field> | undefined }

type Choices<Type> = ReadonlyArray<Type | null> | ReadonlySet<Type | null>

/** The options of `find`. All conditions must hold. A field whose value is undefined is no condition. */
export interface QueryOptions<Key, Value>
  extends Pick<FindOptions<Key, Value>, "cursor" | "offset" | "where">,
    SortOptions<Key, Value> {
  /** Works like the first argument, for filters that a request can leave out: `{ status }`. */
  readonly optional?:
    | { readonly [Field in ConditionField<Value>]?: ConditionValue<Value, Field> | null | undefined }
    | undefined
  /** The field must have one of up to 100,000 values: `{ status: ["new", "paid"] }`. An empty list matches no row. */
  readonly anyOf?:
    | { readonly [Field in ConditionField<Value>]?: Choices<ConditionValue<Value, Field>> | undefined }
    | undefined
  /** The lowest value of each field, inclusive. A bound never matches null or a missing value. */
  readonly from?: FieldBounds<Value> | undefined
  /** The end of each field's range, exclusive. */
  readonly to?: FieldBounds<Value> | undefined
  /** The text with which each field must begin. Case matters. */
  readonly startsWith?:
    | {
        readonly [Field in ConditionField<Value>]?:
          | ([Extract<ConditionValue<Value, Field>, string>] extends [never] ? never : string)
          | undefined
      }
    | undefined
  readonly limit?: number | undefined
}

/** How a `find` would read its rows. The texts are for people, and their wording can change. */
export interface Explanation {
  /** Such as `walk the index "startsAt" in reverse, testing "status"`. */
  readonly page: string
  /** Such as `count the index "status"`. */
  readonly total: string
  /** An element for the collection's `index` that would serve the query better than the declared ones. */
  readonly missingIndex: IndexFields | undefined
  /** A sentence that names `missingIndex`. The event `slow-call` has it too. */
  readonly advice: string | undefined
}

/** The result of `find`. */
export interface QueryList<Key, Value> extends List<Key, Value> {
  /** Returns the plan of `page` with the same options. It may count index entries, but does not run the query. */
  explain(options?: { readonly total?: boolean | undefined }): Promise<Explanation>
}
