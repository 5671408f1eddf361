export interface ReplayOptions {
  /** The directory for the replay's files. The replay creates it and removes it afterwards. */
  readonly directory: string
  readonly seed: number
  /** The approximate number of times that the files are copied and damaged to test recovery. */
  readonly copies: number
}
