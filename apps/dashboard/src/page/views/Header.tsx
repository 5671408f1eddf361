import { type ViewName, views } from "../state/route.ts"

const titles: { readonly [view in ViewName]: string } = {
  map: "Map",
  traffic: "Traffic",
  stores: "Stores",
  scheduling: "Scheduling",
  keys: "Keys",
  collections: "Collections"
}

export const Header = (props: { readonly view: ViewName; readonly held: boolean; readonly onHold: () => void }) => (
  <header>
    <a className="brand" href="#map">
      ReefKV
    </a>
    <nav aria-label="Views">
      {views.map((view) => (
        <a key={view} href={`#${view}`} aria-current={view === props.view ? "page" : undefined}>
          {titles[view]}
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
