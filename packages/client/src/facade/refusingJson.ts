/** Refuses JSON for lists that are not read yet, because `Response.json(list)` compiles but would send no rows. */
import { invalidArgument } from "../contract/KvError.ts"

/** Returns the method for such a list. `read` is the expression that reads its rows. */
export const refusingJson = (read: string) => ({
  toJSON(key?: string): string {
    // `JSON.stringify` always passes a key. The printers of test runners pass none, and must not fail.
    if (key === undefined) return "[List]"
    throw invalidArgument(`JSON.stringify: a list has not read its rows yet. Await ${read}`)
  }
})

const ofLoop = refusingJson("Array.fromAsync(list)")

/** Makes a list that has no `toArray` refuse JSON. */
export const unreadLoop = <A>(loop: AsyncIterable<A>): AsyncIterable<A> => Object.assign(loop, ofLoop)
