import { CollectionsView } from "./CollectionsView.tsx"

/** The page for an embedded database, which has no cluster to show. */
export const DirectoryApp = () => (
  <>
    <header>
      <span className="brand">ReefKV</span>
    </header>
    <main>
      <CollectionsView />
    </main>
  </>
)
