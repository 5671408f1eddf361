/** What the dashboard's API says of collections. Keys and values are text for people. */

/** `GET /dashboard/api/collections` has an array of them. */
export interface CollectionRow {
  readonly name: string
  /** The types of the key's parts. */
  readonly key: ReadonlyArray<string>
  readonly unique: ReadonlyArray<string>
  readonly index: ReadonlyArray<string>
  readonly rows: number
  /** The rows were not counted to their end. */
  readonly hasMore: boolean
}

export interface RowsRequest {
  readonly collection: string
  /** The first parts of the key. */
  readonly prefix: ReadonlyArray<string>
  /** `next` of the page before. */
  readonly after: string | undefined
  readonly reverse: boolean
}

/** `GET /dashboard/api/rows`. */
export interface RowsPage {
  /** The fields of the values. The empty name stands for a value that is no object. */
  readonly columns: ReadonlyArray<string>
  readonly rows: ReadonlyArray<{
    readonly key: string
    /** One for each column; empty if the row lacks the field. */
    readonly cells: ReadonlyArray<string>
    /** ISO 8601; absent if the row does not expire. */
    readonly expires?: string
  }>
  /** Absent on the last page. */
  readonly next?: string
}
