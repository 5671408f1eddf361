/** Scans as async iterables. */

import { type KvError, toText } from "@reefkv/network-client/internal"
import type { Entry } from "@reefkv/network-client/internal/types"
import { Stream } from "effect"
import type { AwaitedCalls } from "./AwaitedCalls.ts"
import type { Scan } from "./ByteStore.ts"
import { hold, run } from "./idle.ts"
import { localProcess } from "./localProcess.ts"
import { checkSurplus } from "./surplusArguments.ts"

/** `awaited` belongs to the program's transaction that scans. */
export const scanOf = (stream: Stream.Stream<Entry, KvError>, awaited?: AwaitedCalls): Scan => ({
  [Symbol.asyncIterator]: () => iterate(stream, awaited),
  strings: () => ({
    [Symbol.asyncIterator]: () =>
      iterate(
        Stream.map(stream, ([key, value]) => [toText(key), toText(value)] as const),
        awaited
      )
  }),
  pages: () => ({ [Symbol.asyncIterator]: () => iterate(Stream.chunks(stream), awaited) }),
  toArray: (...surplus: ReadonlyArray<unknown>) => {
    checkSurplus("scan.toArray", 0, surplus)
    const entries = run(Stream.runCollect(stream))
    return awaited?.during(entries) ?? entries
  }
})

export const iterate = <A>(stream: Stream.Stream<A, KvError>, awaited?: AwaitedCalls): AsyncIterator<A> => {
  const iterator = Stream.toAsyncIterableWith(stream, localProcess.context)[Symbol.asyncIterator]()
  const stop = iterator.return?.bind(iterator)
  // Run the calls one at a time, because Effect's iterator would return the same item to overlapping calls.
  let last: Promise<unknown> | undefined
  const next = (): Promise<IteratorResult<A>> => {
    const pull = () => iterator.next()
    const item = last === undefined ? pull() : last.then(pull, pull)
    last = item
    return awaited?.during(hold(item)) ?? hold(item)
  }
  return { next, ...(stop === undefined ? {} : { return: () => hold(stop()) }) }
}
