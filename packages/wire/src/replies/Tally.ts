/** A byte count. A change also applies to its parents: from a reservation to its account, client and process. */
export class Tally {
  private readonly parent: Tally | undefined
  private sum = 0

  constructor(parent?: Tally) {
    this.parent = parent
  }

  get bytes(): number {
    return this.sum
  }

  add(bytes: number): void {
    this.sum += bytes
    this.parent?.add(bytes)
  }
}
