import { useHash } from "../state/route.ts"
import { CollectionsView } from "./CollectionsView.tsx"
import { QueueSummary } from "./QueueSummary.tsx"
import { routeOf } from "./route.ts"

/** The page for an embedded database, which has no cluster to show. */
export const DirectoryApp = () => {
  const isFirstPage = routeOf(useHash()).name === undefined
  return (
    <>
      <header>
        <a className="brand" href="#collections">
          ReefKV
        </a>
      </header>
      <main>
        <CollectionsView>{isFirstPage && <QueueSummary />}</CollectionsView>
      </main>
    </>
  )
}
