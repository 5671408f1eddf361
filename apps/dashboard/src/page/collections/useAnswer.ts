import { useEffect, useState } from "react"
import { messageOf } from "../state/api.ts"

export interface Answer<A> {
  readonly value?: A
  readonly error?: string
}

/** Asks again when `ask` changes. The last answer stays until then, and one that comes too late is dropped. */
export const useAnswer = <A>(ask: () => Promise<A>): Answer<A> => {
  const [answer, setAnswer] = useState<Answer<A>>({})
  useEffect(() => {
    let isWanted = true
    ask().then(
      (value) => isWanted && setAnswer({ value }),
      (error: unknown) => isWanted && setAnswer({ error: messageOf(error) })
    )
    return () => {
      isWanted = false
    }
  }, [ask])
  return answer
}
