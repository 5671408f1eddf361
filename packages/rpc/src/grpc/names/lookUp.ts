/**
 * Resolves a host name with the system's resolver. Results are not cached here, because only the system knows how long
 * they are valid.
 */
import dns from "node:dns"

/**
 * The pending lookups by name. Concurrent callers share a lookup, because it cannot be cancelled, and occupies one of
 * the runtime's few threads.
 */
const open = new Map<string, Promise<ReadonlyArray<string> | Error>>()

/** Resolves to the name's addresses, or to an Error. Never rejects. */
export const lookUp = (name: string): Promise<ReadonlyArray<string> | Error> =>
  open.getOrInsertComputed(name, () => ask(name).finally(() => open.delete(name)))

const codeOf = (cause: unknown): unknown => (cause instanceof Error && "code" in cause ? cause.code : cause)

const ask = async (name: string): Promise<ReadonlyArray<string> | Error> => {
  try {
    return (await dns.promises.lookup(name, { all: true })).map(({ address }) => address)
  } catch (cause) {
    return new Error(`Name resolution failed for ${name}: ${codeOf(cause)}`, { cause })
  }
}

/** True if the name server has answered that the name has no address. Other failures say nothing about the name. */
export const isUnknownName = (error: Error): boolean => codeOf(error.cause) === "ENOTFOUND"
