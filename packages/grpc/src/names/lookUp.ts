/** The addresses of a host name, from the system's resolver. No answer is cached: the system knows for how long it is valid. */
import dns from "node:dns"

/** A lookup cannot be cancelled, and takes one of the runtime's few threads. So callers share the open one. */
const open = new Map<string, Promise<ReadonlyArray<string> | Error>>()

/** Never rejects. */
export const lookUp = (name: string): Promise<ReadonlyArray<string> | Error> => {
  const lookup = open.get(name) ?? ask(name).finally(() => open.delete(name))
  open.set(name, lookup)
  return lookup
}

const codeOf = (cause: unknown): unknown => (cause instanceof Error && "code" in cause ? cause.code : cause)

const ask = async (name: string): Promise<ReadonlyArray<string> | Error> => {
  try {
    return (await dns.promises.lookup(name, { all: true })).map(({ address }) => address)
  } catch (cause) {
    return new Error(`Name resolution failed for ${name}: ${codeOf(cause)}`, { cause })
  }
}

/** The name server has answered that the name has no address. Other failures say nothing about the name. */
export const isUnknownName = (error: Error): boolean => codeOf(error.cause) === "ENOTFOUND"
