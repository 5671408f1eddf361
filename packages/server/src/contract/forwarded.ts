/** On a request that a member has forwarded. It is not forwarded again, so it cannot go round in a circle. */
export const FORWARDED_HEADER = "reefkv-forwarded"
