/** Checks that the scheduler never allocates an id twice. */
export class Ids {
  private readonly given = new Set<number>()

  /** `last` is the highest of `count` consecutive ids. */
  onAnswer(world: { fail(message: string): void }, last: number, count: number): void {
    for (let id = last - count + 1; id <= last; id++) {
      if (this.given.has(id)) world.fail(`id ${id} was allocated twice`)
      this.given.add(id)
    }
  }
}
