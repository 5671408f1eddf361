export interface LiveOptions {
  /** Aborting this signal ends the loop without an error, even while the loop is waiting for a result. */
  readonly signal?: AbortSignal | undefined
}
