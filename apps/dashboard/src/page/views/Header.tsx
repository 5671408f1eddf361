import { type ViewName, views } from "../state/route.ts"
import { viewTitles } from "../state/title.ts"

export const Header = (props: { readonly view: ViewName; readonly held: boolean; readonly onHold: () => void }) => (
  <header>
    <a className="brand" href="#map">
      ReefKV
    </a>
    <nav aria-label="Views">
      {views.map((view) => (
        <a key={view} href={`#${view}`} aria-current={view === props.view ? "page" : undefined}>
          {viewTitles[view]}
        </a>
      ))}
    </nav>
    <button
      type="button"
      className={props.held ? "hold held" : "hold"}
      title="Pauses the updates of this page. The cluster keeps running."
      onClick={props.onHold}
    >
      {props.held ? "Resume" : "Pause"}
    </button>
  </header>
)
