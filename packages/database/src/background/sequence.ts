/** Runs tasks one at a time, in order. A failed task does not stop the later tasks. */
export type Sequence = <A>(task: () => Promise<A>) => Promise<A>

export const makeSequence = (): Sequence => {
  let last: Promise<unknown> = Promise.resolve()
  return (task) => {
    const result = last.then(task, task)
    last = result
    return result
  }
}
