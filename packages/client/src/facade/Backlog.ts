/**
 * The far end of a large burst. Its calls wait in groups that share one promise, so a call keeps little besides its arguments.
 * A call that waits to begin in paced.ts has a chain of promises and closures, which takes much more memory.
 */

/** So many calls leave the backlog together. */
export const groupCallsMax = 256

interface Group extends PromiseWithResolvers<void> {
  calls: number
}

export class Backlog {
  calls = 0
  /** True while the calls of a group continue. They must not be sent to the end again. */
  isReleasing = false
  private readonly groups: Array<Group> = []

  /** The calls continue in the order in which they have added their reactions to the result. */
  join(): Promise<void> {
    let group = this.groups.at(-1)
    if (group === undefined || group.calls === groupCallsMax) {
      group = { ...Promise.withResolvers<void>(), calls: 0 }
      // The reactions of one promise run directly after each other, so no other call sees this flag.
      void group.promise.then(() => {
        this.isReleasing = true
      })
      this.groups.push(group)
    }
    group.calls++
    this.calls++
    return group.promise
  }

  /** Lets the first group continue, and calls `done` afterwards. */
  release(done: () => void): void {
    const group = this.groups.shift()
    if (group === undefined) return
    void group.promise.then(() => {
      this.isReleasing = false
      this.calls -= group.calls
      done()
    })
    group.resolve()
  }
}
