import { useCallback, useMemo, useState, useSyncExternalStore } from "react"
import { CollectionsView } from "./collections/CollectionsView.tsx"
import { Summary, useQueues } from "./collections/QueueSummary.tsx"
import { TrafficView } from "./heat/TrafficView.tsx"
import { KeysView } from "./keys/KeysView.tsx"
import { RegionMap } from "./map/RegionMap.tsx"
import { AskContext, type Question } from "./parts/ask.ts"
import { ConfirmDialog } from "./parts/ConfirmDialog.tsx"
import { ErrorBoundary } from "./parts/ErrorBoundary.tsx"
import { sentence } from "./parts/format.ts"
import { Note } from "./parts/Note.tsx"
import { none, PointedContext } from "./parts/pointed.ts"
import type { Live, Snapshot } from "./state/Live.ts"
import { type Route, useHash, useRoute } from "./state/route.ts"
import { useTitle } from "./state/title.ts"
import { RetryContext } from "./state/useAnswer.ts"
import { ClusterContext, HeldContext } from "./state/useLive.ts"
import { Guide } from "./views/Guide.tsx"
import { Header } from "./views/Header.tsx"
import { Members } from "./views/Members.tsx"
import { RegionPanel } from "./views/RegionPanel.tsx"
import { SchedulingView } from "./views/SchedulingView.tsx"
import { Status } from "./views/Status.tsx"
import { StorePanel } from "./views/StorePanel.tsx"
import { StoresView } from "./views/StoresView.tsx"
import { Stories } from "./views/Stories.tsx"

const Panel = ({ regionId, storeId }: Route) =>
  regionId !== 0 ? <RegionPanel id={regionId} /> : storeId !== 0 ? <StorePanel id={storeId} /> : <Guide />

const View = ({ route }: { readonly route: Route }) => {
  switch (route.view) {
    case "traffic":
      return <TrafficView />
    case "stores":
      return (
        <>
          <StoresView />
          <Members />
        </>
      )
    case "scheduling":
      return <SchedulingView />
    case "keys":
      return <KeysView />
    case "collections":
      return <CollectionsView />
    case "map":
      return (
        <>
          <RegionMap selectedId={route.regionId} />
          <div className="columns">
            <Stories />
            <Panel {...route} />
          </div>
        </>
      )
  }
}

const Page = ({ cluster, connection, held, onHold }: Snapshot & { readonly onHold: () => void }) => {
  const hash = useHash()
  const route = useRoute()
  const queues = useQueues()
  const [question, setQuestion] = useState<Question>()
  const [done, setDone] = useState("")
  const [regionIds, point] = useState(none)
  const pointed = useMemo(() => ({ regionIds, point }), [regionIds])
  const worst = connection === "lost" ? "no answer" : cluster?.problems[0]?.text
  useTitle(route.view, hash, worst && sentence(worst))
  const ask = useCallback((next: Question) => {
    setDone("")
    setQuestion(next)
  }, [])
  const forget = useCallback(() => setDone(""), [])
  return (
    <ClusterContext value={cluster}>
      <AskContext value={ask}>
        <Header view={route.view} held={held} onHold={onHold} />
        <main>
          {cluster === undefined ? (
            <p className="status waiting">
              {connection === "lost"
                ? "The scheduler does not answer. This page reconnects automatically."
                : "Waiting for the scheduler …"}
            </p>
          ) : (
            <>
              <ErrorBoundary retryOn={[cluster, queues.value]}>
                <Status lost={connection === "lost"} queues={queues} />
                {route.view === "map" && <Summary {...queues} />}
              </ErrorBoundary>
              <PointedContext value={pointed}>
                <ErrorBoundary retryOn={[cluster, hash]}>
                  <View route={route} />
                </ErrorBoundary>
              </PointedContext>
              {question && (
                <ConfirmDialog question={question} onClose={() => setQuestion(undefined)} onDone={setDone} />
              )}
            </>
          )}
        </main>
        <Note text={done} onGone={forget} />
      </AskContext>
    </ClusterContext>
  )
}

export const App = ({ live }: { readonly live: Live }) => {
  const snapshot = useSyncExternalStore(live.subscribe, live.snapshot)
  return (
    <HeldContext value={snapshot.held}>
      <RetryContext value={true}>
        <Page {...snapshot} onHold={live.toggleHeld} />
      </RetryContext>
    </HeldContext>
  )
}
