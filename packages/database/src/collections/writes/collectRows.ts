import { errorIn } from "../../errors/errors.ts"
import { checkIterable } from "../keys/rowKeys.ts"
import { manyRowsMax } from "../rows/writeMany.ts"

/** Collects an iterable into an array. Throws beyond `manyRowsMax` items, because an iterable can be endless. */
export const collectRows = <A>(
  collection: string,
  call: string,
  given: Iterable<A>,
  what: string,
  copy?: (one: A) => A
): Array<A> => {
  checkIterable(collection, call, given, what)
  const all: Array<A> = []
  for (const one of given) {
    if (all.push(copy === undefined ? one : copy(one)) <= manyRowsMax) continue
    throw errorIn(collection, `${call} accepts at most ${manyRowsMax} rows; split them into several calls`)
  }
  return all
}
