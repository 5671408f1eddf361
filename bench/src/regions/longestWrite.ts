const callers = 4

/** Keeps writing until `work` ends. Returns the longest write in ms, including those in flight then. Fails if a write fails. */
export const longestWrite = async (
  write: (caller: number) => Promise<unknown>,
  work: () => Promise<unknown>
): Promise<number> => {
  let isOver = false
  let longestMs = 0
  const keepWriting = async (caller: number) => {
    while (!isOver) {
      const startMs = performance.now()
      await write(caller)
      longestMs = Math.max(longestMs, performance.now() - startMs)
    }
  }
  const all = [...Array.from({ length: callers }, (_, caller) => keepWriting(caller)), work()]
  await Promise.race(all).finally(() => {
    isOver = true
  })
  await Promise.all(all)
  return longestMs
}
