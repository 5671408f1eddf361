/**
 * The `request_source` of a read whose timestamp was supplied by the program, and may therefore be in the future. TiKV
 * treats it as a mere label.
 */
export const GIVEN_SOURCE = "external_reefkv_given"
