/** One region: what it holds, who leads it, how far its peers are, and what can be done with it. */
import type { RegionDetail, RegionRow } from "@reefkv/server"
import {
  addQuestion,
  mergeQuestion,
  type Question,
  removeQuestion,
  splitQuestion,
  transferQuestion,
  useAsk
} from "../parts/ask.ts"
import { bytes, clock, counted, rateOf } from "../parts/format.ts"
import { Omitted } from "../parts/Omitted.tsx"
import { StoreName } from "../parts/StoreName.tsx"
import { Term } from "../parts/Term.tsx"
import { api } from "../state/api.ts"
import { positionOf } from "../state/cluster.ts"
import { endName, startName } from "../state/keyText.ts"
import { storiesOf } from "../state/stories.ts"
import { useCluster, usePolled } from "../state/useLive.ts"
import { Locks } from "./Locks.tsx"
import { PanelFrame } from "./PanelFrame.tsx"
import { Peers } from "./Peers.tsx"
import { StoryLine } from "./Stories.tsx"

const POLL_MS = 1000
const LEADERS_MAX = 5
const STORIES_MAX = 5

export const RegionPanel = ({ id }: { readonly id: number }) => {
  const { regions } = useCluster()
  const region = regions[positionOf(regions, id)]
  const detail = usePolled(`region ${id}`, () => api.region(id), POLL_MS)
  if (region === undefined) {
    return (
      <PanelFrame title={`Region ${id}`}>
        <p className="empty">There is no region {id} now. It may have been merged into its neighbour.</p>
      </PanelFrame>
    )
  }
  return (
    <PanelFrame title={`Region ${id}`}>
      <Facts region={region} />
      <Actions region={region} />
      <Peers region={region} detail={detail.value} />
      {detail.error !== "" && <p className="refusal">{detail.error}</p>}
      {detail.value && <Leaders detail={detail.value} />}
      {detail.value && <Locks {...detail.value} />}
      <History id={id} />
    </PanelFrame>
  )
}

const Facts = ({ region }: { readonly region: RegionRow }) => (
  <dl className="facts">
    <dt>Keys</dt>
    <dd>
      from <code>{startName(region.start)}</code> to <code>{endName(region.end)}</code>
    </dd>
    <dt>Size</dt>
    <dd>
      about {bytes(region.bytes)} and {counted(region.keys, "key")} (estimated)
    </dd>
    <dt>Traffic</dt>
    <dd>
      {rateOf(region.readKeysRate, "read")}, {rateOf(region.writeKeysRate, "write")}
    </dd>
    <dt>
      <Term name="epoch">Epoch</Term>
    </dt>
    <dd>
      version {region.version}, conf_ver {region.confVer}
      <small>
        Version grows with each change of the range, conf_ver with each change of the peers. Requests with an older
        epoch are refused.
      </small>
    </dd>
  </dl>
)

const Actions = ({ region }: { readonly region: RegionRow }) => {
  const { regions, stores } = useCluster()
  const at = positionOf(regions, region.id)
  const [neighbour] = [regions[at + 1], regions[at - 1]]
    .filter((one) => one !== undefined)
    .sort((a, b) => a.bytes - b.bytes)
  const ask = useAsk()
  // Each of them goes through the region's log, so without a leader none is possible.
  const led = region.leaderStoreId !== 0
  const options: ReadonlyArray<readonly [string, Question, boolean]> = [
    ["Split", splitQuestion(region), led],
    ["Merge", mergeQuestion(region, neighbour ?? region), led && neighbour !== undefined],
    ...(
      [
        ["Transfer leader", transferQuestion(region)],
        ["Add peer", addQuestion(region, stores)],
        ["Remove peer", removeQuestion(region)]
      ] as const
    ).map(([name, question]) => [name, question, led && question.storeIds.length > 0] as const)
  ]
  return (
    <div className="buttons">
      {options.map(([name, question, possible]) => (
        <button key={name} type="button" disabled={!possible} onClick={() => ask(question)}>
          {name}
        </button>
      ))}
    </div>
  )
}

const Leaders = ({ detail }: { readonly detail: RegionDetail }) => {
  const { stores } = useCluster()
  if (detail.leaders.length === 0) return null
  return (
    <>
      <h3>Recent leaders</h3>
      <ol className="plain">
        {detail.leaders.slice(0, LEADERS_MAX).map((leader) => (
          <li key={leader.term}>
            <time>{clock(leader.sinceMs)}</time> <StoreName stores={stores} id={leader.storeId} />, <Term name="term" />{" "}
            {leader.term}
          </li>
        ))}
      </ol>
      <Omitted shown={LEADERS_MAX} of={detail.leaders.length} />
    </>
  )
}

const History = ({ id }: { readonly id: number }) => {
  const { events } = useCluster()
  const stories = storiesOf(events).filter((story) => story.regionIds.includes(id))
  if (stories.length === 0) return null
  return (
    <div className="stories">
      <h3>Recent events of this region</h3>
      <ol>
        {stories.slice(0, STORIES_MAX).map((story) => (
          <StoryLine key={story.key} story={story} />
        ))}
      </ol>
      <Omitted shown={STORIES_MAX} of={stories.length} />
    </div>
  )
}
