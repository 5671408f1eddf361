/** Repeats `call` until `work` has ended. Also after a failure it waits for `work`, which may be starting a process. */
export const repeatDuring = async (
  work: Promise<unknown>,
  pauseMs: number,
  call: () => Promise<unknown>
): Promise<void> => {
  let isOver = false
  const ended = Promise.allSettled([work]).then(() => {
    isOver = true
  })
  try {
    for (; !isOver; await Bun.sleep(pauseMs)) await call()
  } finally {
    await ended
  }
  await work
}
