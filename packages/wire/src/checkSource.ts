/**
 * The `request_source` of the validation reads with which a transaction in an embedded store checks its earlier reads.
 * The program never sees their results.
 */
export const CHECK_SOURCE = "external_reefkv_check"
