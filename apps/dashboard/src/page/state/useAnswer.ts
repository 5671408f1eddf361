import { createContext, use, useEffect, useState } from "react"
import { messageOf } from "../state/api.ts"

export interface Answer<A> {
  readonly value?: A
  readonly error?: string
}

/** Grows when the user asks for current data. */
export const RefreshContext = createContext(0)

/**
 * Asks again when the query changes, and after a refresh. During a refresh the last answer stays. The answer to another query is never
 * returned, because it would be shown under the wrong heading.
 */
export const useAnswer = <A>(ask: (query: string) => Promise<A>, query = ""): Answer<A> => {
  const refreshes = use(RefreshContext)
  const [last, setLast] = useState<Answer<A> & { readonly query: string }>()
  // biome-ignore lint/correctness/useExhaustiveDependencies: a refresh repeats the same request
  useEffect(() => {
    let isWanted = true
    ask(query).then(
      (value) => isWanted && setLast({ query, value }),
      (error: unknown) => isWanted && setLast({ query, error: messageOf(error) })
    )
    return () => {
      isWanted = false
    }
  }, [ask, query, refreshes])
  return last?.query === query ? last : {}
}
