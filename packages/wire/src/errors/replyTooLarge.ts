/**
 * The prefix of a region error's message when the pairs of a read do not fit into one reply. The protocol has no field
 * for this error. A retry of the same request would fail again, so the client asks for fewer pairs.
 */
export const REPLY_TOO_LARGE = "the reply would be over"
