/** A number such as a safe point. If a request is sent after the answer to another one, its answer is not lower. */
export class NeverFalls {
  highest = 0n
  private readonly world: { fail(message: string): void }
  private readonly what: string

  constructor(world: NeverFalls["world"], what: string) {
    this.world = world
    this.what = what
  }

  /** Call it when the request is sent, and the result with the answer. */
  ask(): (answer: bigint) => void {
    const floor = this.highest
    return (answer) => {
      if (answer < floor) this.world.fail(`${this.what} fell from ${floor} to ${answer}`)
      if (answer > this.highest) this.highest = answer
    }
  }
}
