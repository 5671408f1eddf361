/** The `request_source` with which a transaction repeats its reads in an embedded store. The program never sees their results. */
export const CHECK_SOURCE = "external_reefkv_check"
