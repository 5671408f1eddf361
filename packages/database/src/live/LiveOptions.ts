export interface LiveOptions {
  /** Ends the loop without an error when it is aborted, also while the loop waits. */
  readonly signal?: AbortSignal | undefined
}
