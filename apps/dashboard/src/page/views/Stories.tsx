/** What happens in the cluster, newest first: each split, merge, transaction, election and move as one line that opens into its steps. */
import { useState } from "react"
import { Choice } from "../parts/Choice.tsx"
import { clock } from "../parts/format.ts"
import { Omitted } from "../parts/Omitted.tsx"
import { none, usePointed } from "../parts/pointed.ts"
import { StepList, StepTrack } from "../parts/Steps.tsx"
import { regionLink, useChoice } from "../state/route.ts"
import type { Story } from "../state/Story.ts"
import { storiesOf } from "../state/stories.ts"
import { useCluster } from "../state/useLive.ts"

const kinds = {
  all: "all",
  split: "splits",
  merge: "merges",
  transaction: "transactions",
  leader: "elections",
  operator: "moves"
} as const
type Kind = keyof typeof kinds

const empty: { readonly [kind in Kind]: string } = {
  all: "Nothing yet.",
  split: "No split yet. Regions split when they grow too large; you can also open a region and split it.",
  merge:
    "No merge yet. Adjacent regions merge when they are small and have little traffic; you can also open a region and merge it.",
  transaction: "No transaction yet. All API versions except v1ttl support transactions.",
  leader: "No election yet.",
  operator: "The scheduler has moved nothing yet."
}

const SHOWN_MAX = 40
const LINKS_MAX = 8
const OF_EACH_KIND = 4

export const StoryLine = ({ story }: { readonly story: Story }) => {
  const { point } = usePointed()
  const pointHere = (): void => point(story.regionIds)
  const pointAway = (): void => point(none)
  return (
    <li
      className={`story ${story.kind} ${story.outcome} ${story.level}`}
      onPointerEnter={pointHere}
      onPointerLeave={pointAway}
      onFocus={pointHere}
      onBlur={pointAway}
    >
      <details>
        <summary>
          <time>{clock(story.atMs)}</time>
          <span className="title">{story.title}</span>
          {story.steps.length > 0 && <StepTrack steps={story.steps} running={story.outcome === "running"} />}
        </summary>
        <StepList steps={story.steps} running={story.outcome === "running"} />
        {story.regionIds.length > 0 && (
          <p className="links">
            {story.regionIds.slice(0, LINKS_MAX).map((id) => (
              <a key={id} href={regionLink(id)}>
                region {id}
              </a>
            ))}
            {story.regionIds.length > LINKS_MAX && `and ${story.regionIds.length - LINKS_MAX} more`}
          </p>
        )}
      </details>
    </li>
  )
}

/** A few of each kind, so that a thousand transfers do not hide a split. Running splits and merges always stay. */
const newest = (stories: ReadonlyArray<Story>): ReadonlyArray<Story> => {
  const told = new Map<Story["kind"], number>()
  return stories.filter((story) => {
    const count = (told.get(story.kind) ?? 0) + 1
    told.set(story.kind, count)
    return count <= OF_EACH_KIND || (["split", "merge"].includes(story.kind) && story.outcome === "running")
  })
}

export const Stories = () => {
  const { events } = useCluster()
  const [kind, setKind] = useChoice("events", kinds, "all")
  /** The lines that stay in place while a person points at them or has the focus on one. */
  const [held, setHeld] = useState<ReadonlyArray<string>>()
  const stories = storiesOf(events)
  const wanted = kind === "all" ? newest(stories) : stories.filter((story) => story.kind === kind)
  const shown = held === undefined ? wanted.slice(0, SHOWN_MAX) : stories.filter((story) => held.includes(story.key))
  const hold = (): void => setHeld((before) => before ?? shown.map((story) => story.key))
  const change = (next: Kind): void => {
    setHeld(undefined)
    setKind(next)
  }
  return (
    <section className="stories" aria-labelledby="stories">
      <div className="tools">
        <h2 id="stories">Recent events</h2>
        <Choice label="Show" value={kind} options={kinds} onChange={change} />
      </div>
      {shown.length === 0 ? <p className="empty">{empty[kind]}</p> : null}
      <ol
        onPointerEnter={hold}
        onPointerLeave={() => setHeld(undefined)}
        onFocus={hold}
        onBlur={() => setHeld(undefined)}
      >
        {shown.map((story) => (
          <StoryLine key={story.key} story={story} />
        ))}
      </ol>
      {kind !== "all" ? (
        <Omitted shown={shown.length} of={wanted.length} />
      ) : (
        shown.length < stories.length && <p className="empty">These are the newest of each kind.</p>
      )}
    </section>
  )
}
