/**
 * Checks that a number such as a safe point never decreases: the answer to a request must be at least as high as all
 * answers received before the request was sent.
 */
export class NeverFalls {
  highest = 0n
  private readonly world: { fail(message: string): void }
  private readonly what: string

  constructor(world: NeverFalls["world"], what: string) {
    this.world = world
    this.what = what
  }

  /** Call this when a request is sent. Call the returned function with the answer. */
  ask(): (answer: bigint) => void {
    const floor = this.highest
    return (answer) => {
      if (answer < floor) this.world.fail(`${this.what} fell from ${floor} to ${answer}`)
      if (answer > this.highest) this.highest = answer
    }
  }
}
