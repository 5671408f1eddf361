/** The dashboard's own components draw the cluster. Around them is what only a simulated cluster allows. */
import {
  AskContext,
  ClusterContext,
  ConfirmDialog,
  Guide,
  Note,
  none,
  PointedContext,
  type Question,
  RegionMap,
  RegionPanel,
  type Route,
  SchedulingView,
  Status,
  StorePanel,
  StoresView,
  Stories,
  useRoute
} from "@reefkv/app-dashboard/page"
import { useCallback, useEffect, useMemo, useState, useSyncExternalStore } from "react"
import { Bar } from "./Bar.tsx"
import { Console } from "./parts/Console.tsx"
import { RunReport, RunTrace } from "./parts/RunReport.tsx"
import { TimeBar } from "./parts/TimeBar.tsx"
import { Stage } from "./stage/Stage.tsx"
import { linkTargetOf } from "./state/link.ts"
import type { Player } from "./state/Player.ts"
import { PlayerContext } from "./state/usePlayer.ts"
import { TourCard } from "./tours/TourCard.tsx"
import { useTour } from "./tours/useTour.ts"

const Panel = ({ regionId, storeId }: Route) =>
  regionId !== 0 ? <RegionPanel id={regionId} /> : storeId !== 0 ? <StorePanel id={storeId} /> : <Guide />

export const App = ({ player }: { readonly player: Player }) => {
  const { error, moment, run } = useSyncExternalStore(player.subscribe, player.snapshot)
  const route = useRoute()
  const tour = useTour(player)
  const [question, setQuestion] = useState<Question>()
  const [done, setDone] = useState("")
  const [regionIds, point] = useState(none)
  const pointed = useMemo(() => ({ regionIds, point }), [regionIds])
  const ask = useCallback((next: Question) => {
    setDone("")
    setQuestion(next)
  }, [])
  const forget = useCallback(() => setDone(""), [])

  // biome-ignore lint/correctness/useExhaustiveDependencies: the address is read once.
  useEffect(() => {
    const linked = linkTargetOf(location.search)
    if (linked.type === "run") player.watch(linked.run)
    else if (linked.type === "mistake") player.refuse(linked.error)
    else if (linked.type === "tour") tour.begin(linked.name)
    else {
      player.begin(linked.recipe, linked.atMs)
      if (linked.plays) player.play()
    }
  }, [])

  return (
    <PlayerContext value={player}>
      <ClusterContext value={moment?.cluster}>
        <AskContext value={ask}>
          <Bar view={route.view} onTour={tour.begin} />
          <main>
            {error !== undefined ? (
              <p className="status refusal" role="alert">
                {error} <a href="?">Start a cluster of your own</a>
              </p>
            ) : moment?.cluster === undefined ? (
              <p className="status waiting">Starting the stores …</p>
            ) : (
              <PointedContext value={pointed}>
                <Status lost={!moment.stage.schedulerIsUp} />
                {route.view === "stores" ? (
                  <StoresView />
                ) : route.view === "scheduling" ? (
                  <SchedulingView />
                ) : (
                  <>
                    <div className="lab">
                      <Stage isGuided={tour.tour !== undefined} />
                      {tour.tour !== undefined ? (
                        <TourCard
                          tour={tour.tour}
                          at={tour.at}
                          fromMs={tour.fromMs}
                          onStep={tour.step}
                          onClose={tour.close}
                        />
                      ) : run !== undefined ? (
                        <RunReport />
                      ) : (
                        <Console onTour={tour.begin} />
                      )}
                    </div>
                    <RegionMap selectedId={route.regionId} />
                    <RunTrace />
                    <div className="columns">
                      <Stories />
                      <Panel {...route} />
                    </div>
                  </>
                )}
                {question && (
                  <ConfirmDialog question={question} onClose={() => setQuestion(undefined)} onDone={setDone} />
                )}
              </PointedContext>
            )}
          </main>
          <Note text={done} onGone={forget} />
          <TimeBar />
        </AskContext>
      </ClusterContext>
    </PlayerContext>
  )
}
