/** The first line of the page: views, tours, and the link to what is shown. */
import { useState } from "react"
import { linkOf } from "./state/link.ts"
import { usePlayer, useShown } from "./state/usePlayer.ts"
import { tours } from "./tours/tours.ts"

const views = [
  ["#map", "Map"],
  ["#stores", "Stores"],
  ["#scheduling", "Scheduling"]
] as const

const copiedMs = 2_000

export const Bar = ({ view, onTour }: { readonly view: string; readonly onTour: (name: string) => void }) => {
  const player = usePlayer()
  const { run } = useShown()
  const [outcome, setOutcome] = useState<string>()
  /** The address keeps the link too, for browsers that refuse the clipboard. */
  const share = async (): Promise<void> => {
    const { moment, recipe } = player.snapshot()
    if (run === undefined) history.replaceState(undefined, "", linkOf(recipe, moment?.atMs ?? 0))
    // A page on plain HTTP from another host has no clipboard.
    const isWritten = await navigator.clipboard?.writeText(location.href).then(
      () => true,
      () => false
    )
    setOutcome(isWritten ? "Link copied" : "Link is in the address bar")
    setTimeout(() => setOutcome(undefined), copiedMs)
  }
  return (
    <header>
      <a className="brand" href="?">
        ReefKV <span>in a tab</span>
      </a>
      <nav aria-label="Views">
        {views.map(([hash, title]) => (
          <a key={hash} href={hash} aria-current={hash === `#${view}` ? "page" : undefined}>
            {title}
          </a>
        ))}
      </nav>
      <select aria-label="Tours" value="" onChange={(event) => onTour(event.target.value)}>
        <option value="">Tours</option>
        {tours.map(({ name, title }) => (
          <option key={name} value={name}>
            {title}
          </option>
        ))}
      </select>
      <button type="button" onClick={share}>
        {outcome ?? "Copy link"}
      </button>
    </header>
  )
}
