/** One scheduler or PD and its stores, each in its own process. Disposing kills them and deletes their data. */
export interface Servers extends AsyncDisposable {
  /** The address of the scheduler. */
  readonly address: string
  /** Only those of the stores, because PD reserves 128 MB whatever the data is. */
  readonly dataDirectories: ReadonlyArray<string>
  pids(): ReadonlyArray<number>
  /** Sends SIGKILL to all processes. */
  kill(): Promise<void>
  /** Starts the scheduler and then the stores, with their data and addresses. */
  startAgain(): Promise<void>
}
