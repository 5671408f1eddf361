/**
 * The `request_source` of a read whose timestamp a program has passed in, and which may therefore be in the future. For TiKV and
 * for older releases it is only a label.
 */
export const GIVEN_SOURCE = "external_reefkv_given"
