/** The async iterator of a watch. It starts no fiber per change, which matters when one put wakes a thousand loops. */

import { Effect, type Scope, Stream } from "effect"
import type { KvError } from "../contract/KvError.ts"
import type { Change } from "../contract/options.ts"
import type { NextChanges } from "../watch/makeWatch.ts"
import { hold } from "./idle.ts"
import { localProcess } from "./localProcess.ts"

const end = { done: true, value: undefined } as const

/** The watch opens with the first `next`, and closes with `return` or an error. */
export const iterateChanges = (opening: Effect.Effect<NextChanges, KvError, Scope.Scope>): AsyncIterator<Change> => {
  // The iterator of this stream owns the scope of the watch.
  const lifetime = Stream.toAsyncIterableWith(Stream.unwrap(Effect.map(opening, Stream.succeed)), localProcess.context)[
    Symbol.asyncIterator
  ]()
  let nextChanges: NextChanges | undefined
  let page: ReadonlyArray<Change> = []
  let position = 0
  let last: Promise<unknown> | undefined

  const close = async (): Promise<IteratorResult<Change>> => {
    page = []
    await lifetime.return?.()
    return end
  }
  const pull = async (): Promise<IteratorResult<Change>> => {
    if (position >= page.length) {
      try {
        nextChanges ??= (await lifetime.next()).value
        page = (await nextChanges?.()) ?? []
        position = 0
      } catch (error) {
        await close()
        throw error
      }
    }
    const value = page[position++]
    return value === undefined ? end : { done: false, value }
  }
  return {
    next: () => {
      // Run the calls one at a time, because a watch supports only one pending read.
      const item = last === undefined ? pull() : last.then(pull, pull)
      last = item
      return hold(item)
    },
    return: () => hold(close())
  }
}
