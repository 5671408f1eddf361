export interface Comparison {
  readonly what: string
  readonly largeMs: number
  readonly smallMs: number
}

export const ownCpuMs = (): number => {
  const { system, user } = process.cpuUsage()
  return (system + user) / 1000
}

/** The median CPU time of `runs` calls, after as many for the compiler. */
export const cpuMsOf = async (runs: number, call: () => Promise<unknown>): Promise<number> => {
  const times: Array<number> = []
  for (let run = -runs; run < runs; run++) {
    const before = ownCpuMs()
    await call()
    if (run >= 0) times.push(ownCpuMs() - before)
  }
  return times.sort((a, b) => a - b)[runs >> 1]!
}
