/**
 * How the message of a region error begins if the pairs of a read do not fit into one reply. The protocol has no field for it. The
 * same request would fail again, so a client asks for fewer pairs.
 */
export const REPLY_TOO_LARGE = "the reply would be over"
