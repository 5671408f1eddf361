/** Scans as async iterables. */

import { type KvError, toText } from "@reefkv/network-client/internal"
import type { Entry } from "@reefkv/network-client/internal/types"
import { Stream } from "effect"
import type { Scan } from "./ByteStore.ts"
import { hold, run } from "./idle.ts"
import { localProcess } from "./localProcess.ts"
import { checkSurplus } from "./unusedArguments.ts"

export const scanOf = (stream: Stream.Stream<Entry, KvError>): Scan => ({
  [Symbol.asyncIterator]: () => iterate(stream),
  strings: () => ({
    [Symbol.asyncIterator]: () => iterate(Stream.map(stream, ([key, value]) => [toText(key), toText(value)] as const))
  }),
  pages: () => ({ [Symbol.asyncIterator]: () => iterate(Stream.chunks(stream)) }),
  toArray: (...surplus: ReadonlyArray<unknown>) => {
    checkSurplus("scan.toArray", 0, surplus)
    return run(Stream.runCollect(stream))
  }
})

export const iterate = <A>(stream: Stream.Stream<A, KvError>): AsyncIterator<A> => {
  const iterator = Stream.toAsyncIterableWith(stream, localProcess.context)[Symbol.asyncIterator]()
  const stop = iterator.return?.bind(iterator)
  // Run the calls one at a time, because Effect's iterator would return the same item to overlapping calls.
  let last: Promise<unknown> | undefined
  const next = (): Promise<IteratorResult<A>> => {
    const pull = () => iterator.next()
    const item = last === undefined ? pull() : last.then(pull, pull)
    last = item
    return hold(item)
  }
  return { next, ...(stop === undefined ? {} : { return: () => hold(stop()) }) }
}
