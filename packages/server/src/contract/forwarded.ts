/**
 * The header that marks a request which a group member has forwarded. Such a request is not forwarded again, which
 * prevents loops.
 */
export const FORWARDED_HEADER = "reefkv-forwarded"
