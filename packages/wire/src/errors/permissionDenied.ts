/**
 * The prefix of the error text when a client lacks the access rights for its request. In BatchCommands this prefix is
 * the only way to recognize the error, because kvproto has no field for it.
 */
export const PERMISSION_DENIED = "permission denied: "
