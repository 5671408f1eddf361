/** The addresses of processes without a group that have greeted this one lately. Their lists of peers name it. */

/** Several of their rounds. */
const keptMs = 5_000
const callersMax = 32

export class Callers {
  private readonly heardMs = new Map<string, number>()
  private readonly nowMs: () => number

  constructor(nowMs: () => number) {
    this.nowMs = nowMs
  }

  add(address: string): void {
    if (this.heardMs.has(address) || this.recent().length < callersMax) this.heardMs.set(address, this.nowMs())
  }

  recent(): ReadonlyArray<string> {
    for (const [address, heardMs] of this.heardMs) if (this.nowMs() - heardMs > keptMs) this.heardMs.delete(address)
    return [...this.heardMs.keys()]
  }
}
