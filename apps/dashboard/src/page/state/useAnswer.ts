import { createContext, use, useEffect, useState } from "react"
import { BadRequest, messageOf } from "./api.ts"

export interface Answer<A> {
  readonly value?: A
  readonly error?: string
}

/** Grows when the user asks for current data. */
export const RefreshContext = createContext(0)

/**
 * Whether a failed request is repeated until it succeeds, so that an error ends with its cause. The page of a directory
 * does not retry, because each of its requests opens the directory.
 */
export const RetryContext = createContext(false)
const retryMs = 2000

/**
 * Asks again when the query changes, and after a refresh. During a refresh the last answer stays. The answer to another query is never
 * returned, because it would be shown under the wrong heading.
 */
export const useAnswer = <A>(ask: (query: string) => Promise<A>, query = ""): Answer<A> => {
  const refreshes = use(RefreshContext)
  const [last, setLast] = useState<Answer<A> & { readonly query: string }>()
  const retries = use(RetryContext)
  // biome-ignore lint/correctness/useExhaustiveDependencies: a refresh repeats the same request
  useEffect(() => {
    let isWanted = true
    let timer: ReturnType<typeof setTimeout> | undefined
    const attempt = (): void =>
      void ask(query).then(
        (value) => isWanted && setLast({ query, value }),
        (error: unknown) => {
          if (!isWanted) return
          setLast({ query, error: messageOf(error) })
          if (retries && !(error instanceof BadRequest)) timer = setTimeout(attempt, retryMs)
        }
      )
    attempt()
    return () => {
      isWanted = false
      clearTimeout(timer)
    }
  }, [ask, query, refreshes, retries])
  return last?.query === query ? last : {}
}
