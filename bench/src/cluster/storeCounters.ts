/** Reads the counters of a store's loop from its metrics. The result is NaN for a counter that the store does not have. */
export const readStoreCounters = async (statusAddress: string): Promise<(name: string) => number> => {
  const metrics = await (await fetch(`http://${statusAddress}/metrics`, { proxy: false })).text()
  return (name) => Number(new RegExp(`event="${name}"\\} (\\d+)`).exec(metrics)?.[1] ?? Number.NaN)
}
