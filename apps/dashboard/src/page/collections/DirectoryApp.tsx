import { ErrorBoundary } from "../parts/ErrorBoundary.tsx"
import { useHash } from "../state/route.ts"
import { useTitle } from "../state/title.ts"
import { CollectionsView } from "./CollectionsView.tsx"
import { QueueSummary } from "./QueueSummary.tsx"
import { routeOf } from "./route.ts"

/** The page for an embedded database, which has no cluster to show. */
export const DirectoryApp = () => {
  const hash = useHash()
  const isFirstPage = routeOf(hash).name === undefined
  useTitle("collections", hash)
  return (
    <>
      <header>
        <a className="brand" href="#collections">
          ReefKV
        </a>
      </header>
      <main>
        <ErrorBoundary retryOn={[hash]}>
          <CollectionsView>{isFirstPage && <QueueSummary />}</CollectionsView>
        </ErrorBoundary>
      </main>
    </>
  )
}
