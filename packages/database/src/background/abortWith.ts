/**
 * Forwards an abort from `source` to `target`, without adding a listener to `source`. The listener is added to `ended`
 * instead, so the caller must abort `ended` when `source` is aborted, and in any case when the work is over.
 *
 * `AbortSignal.any` is no alternative for a signal that a user's function receives, if `source` lives as long as the
 * database. Node would keep the combined signal, and everything that its listeners reference, until `source` is
 * aborted.
 */
export const abortWith = (source: AbortSignal, target: AbortController, ended: AbortSignal): void => {
  const follow = (): void => {
    if (source.aborted) target.abort(source.reason)
  }
  if (ended.aborted) follow()
  else ended.addEventListener("abort", follow, { once: true })
}
