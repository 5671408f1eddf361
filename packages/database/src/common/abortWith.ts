/**
 * Aborts `target` if `source` is aborted before `ended`, which must follow `source` and be aborted in the end in any case.
 *
 * A user's function must not get a signal of `AbortSignal.any` with a source that lives as long as the database. Node keeps such a signal,
 * and all that its listeners hold, until that source is aborted.
 */
export const abortWith = (source: AbortSignal, target: AbortController, ended: AbortSignal): void => {
  const follow = (): void => {
    if (source.aborted) target.abort(source.reason)
  }
  if (ended.aborted) follow()
  else ended.addEventListener("abort", follow, { once: true })
}
