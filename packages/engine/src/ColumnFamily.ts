/** The families of every engine. `raft` holds the store's own records (region states, apply states); the other three hold user data. */
export const columnFamilies = ["default", "lock", "write", "raft"] as const
/**
 * The families in which a store of API version dual keeps raw values. They are used only with an engine that sets
 * `hasRawFamilies`.
 */
export const rawFamilies = ["raw", "raw_lock", "raw_write"] as const
export const allFamilies = [...columnFamilies, ...rawFamilies] as const
export type ColumnFamily = (typeof allFamilies)[number]

export const perFamily = <A>(make: (cf: ColumnFamily) => A): Record<ColumnFamily, A> => ({
  default: make("default"),
  lock: make("lock"),
  write: make("write"),
  raft: make("raft"),
  raw: make("raw"),
  raw_lock: make("raw_lock"),
  raw_write: make("raw_write")
})
