/** Where a server runs. */
export interface Machine {
  readonly host: string
  /** The command that runs the server's own command there. */
  readonly before: ReadonlyArray<string>
}

export const threeOnLoopback: ReadonlyArray<Machine> = Array.from({ length: 3 }, () => ({
  host: "127.0.0.1",
  before: []
}))
