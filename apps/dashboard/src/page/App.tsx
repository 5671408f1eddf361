import { useCallback, useEffect, useMemo, useState, useSyncExternalStore } from "react"
import { CollectionsView } from "./collections/CollectionsView.tsx"
import { Summary, useQueues } from "./collections/QueueSummary.tsx"
import { TrafficView } from "./heat/TrafficView.tsx"
import { KeysView } from "./keys/KeysView.tsx"
import { RegionMap } from "./map/RegionMap.tsx"
import { AskContext, type Question } from "./parts/ask.ts"
import { ConfirmDialog } from "./parts/ConfirmDialog.tsx"
import { sentence } from "./parts/format.ts"
import { Note } from "./parts/Note.tsx"
import { none, PointedContext } from "./parts/pointed.ts"
import type { Live } from "./state/Live.ts"
import { type Route, useRoute } from "./state/route.ts"
import { ClusterContext } from "./state/useLive.ts"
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

export const App = ({ live }: { readonly live: Live }) => {
  const { cluster, connection, held } = useSyncExternalStore(live.subscribe, live.snapshot)
  const route = useRoute()
  const queues = useQueues(held)
  const [question, setQuestion] = useState<Question>()
  const [done, setDone] = useState("")
  const [regionIds, point] = useState(none)
  const pointed = useMemo(() => ({ regionIds, point }), [regionIds])
  const worst = connection === "lost" ? "no answer" : cluster?.problems[0]?.text
  useEffect(() => {
    document.title = worst === undefined ? "ReefKV" : `${sentence(worst)} · ReefKV`
  }, [worst])
  const ask = useCallback((next: Question) => {
    setDone("")
    setQuestion(next)
  }, [])
  const forget = useCallback(() => setDone(""), [])
  return (
    <ClusterContext value={cluster}>
      <AskContext value={ask}>
        <Header view={route.view} held={held} onHold={live.toggleHeld} />
        <main>
          {cluster === undefined ? (
            <p className="status waiting">Waiting for the scheduler …</p>
          ) : (
            <>
              <Status lost={connection === "lost"} queues={queues} />
              {route.view === "map" && <Summary {...queues} />}
              <PointedContext value={pointed}>
                <View route={route} />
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
