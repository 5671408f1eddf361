/** Runs tasks one after the other, also after one has failed. */
export type Sequence = <A>(task: () => Promise<A>) => Promise<A>

export const makeSequence = (): Sequence => {
  let last: Promise<unknown> = Promise.resolve()
  return (task) => {
    const result = last.then(task, task)
    last = result
    return result
  }
}
