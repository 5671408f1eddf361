/** Where `bun run tab` serves the page that shows runs in a browser. */
export const tabPort = 20_190

export const linkToRun = (workload: string, seed: number): string =>
  `http://127.0.0.1:${tabPort}/?run=${workload}&seed=${seed}`
