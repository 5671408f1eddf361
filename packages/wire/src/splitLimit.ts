/** The maximum number of keys in one split. client-go sends this many in a request (`splitBatchRegionLimit`). */
export const SPLIT_KEYS_MAX = 2_048
