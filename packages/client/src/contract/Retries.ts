/** Counts retries, so that a program can see what delays its calls. */
export interface Retried {
  readonly times: number
  /** The error message that caused the last retry. */
  readonly last: string
}

export class Retries {
  /**
   * The counts by reason. The map stays small, because a reason is the name of a region error or one of a few names in
   * Dispatcher.ts.
   */
  private readonly byReason = new Map<string, Retried>()

  add(reason: string, last: string): void {
    this.byReason.set(reason, { times: (this.byReason.get(reason)?.times ?? 0) + 1, last })
  }

  all(): Readonly<Record<string, Retried>> {
    return Object.fromEntries(this.byReason)
  }
}
