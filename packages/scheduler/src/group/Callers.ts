/**
 * Tracks the processes outside this member's group that have sent it a Hello request. Such a process has this member in
 * its list of peers or members.
 */

/** A caller is forgotten after this long without a Hello request. A running caller sends several in that time. */
const keptMs = 5_000
const callersMax = 32

export class Callers {
  /**
   * The address of the last caller that belongs to some group. Callers without a group are listed by `recent` instead.
   */
  greeter: string | undefined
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
