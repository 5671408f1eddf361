/**
 * Lets a burst of transactions begin over several turns of the event loop, such as `Promise.all` over the rows of a large file.
 * Started at once, they would all take each step together, and reach their deadline together, with nothing written.
 *
 * A transaction never waits for the end of another one. So slow ones do not block the others, and none waits long for a dead cluster.
 */

/** Transactions begin at once while the process has fewer open ones. */
const openMax = 256
const startsPerTurn = 64

let open = 0
let waiting: Array<() => void> = []
/** The position of the first one in `waiting` that has not begun. */
let next = 0

const startSome = (): void => {
  for (const end = Math.min(waiting.length, next + startsPerTurn); next < end; next++) waiting[next]?.()
  if (next * 2 >= waiting.length) {
    waiting = waiting.slice(next)
    next = 0
  }
  if (waiting.length > 0) setImmediate(startSome)
}

export const paced = async <A>(transaction: () => Promise<A>): Promise<A> => {
  if (open >= openMax || waiting.length > 0) {
    await new Promise<void>((resolve) => {
      if (waiting.push(resolve) === 1) setImmediate(startSome)
    })
  }
  open++
  try {
    return await transaction()
  } finally {
    open--
  }
}
