/**
 * Assertions on this package's own state. A failed assertion means a bug or corruption. It is never the way to reject a
 * peer's message.
 */
export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new Error(`raft: ${message}`)
}

/** For conditions whose message costs something to build: `if (!ok) fail(...)`. */
export function fail(message: string): never {
  throw new Error(`raft: ${message}`)
}
