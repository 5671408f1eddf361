import { type KeyboardEvent, type ReactNode, useEffect, useRef } from "react"
import { mapLink, open } from "../state/route.ts"

/** Takes the focus when it opens, and gives it back to the map when it closes, by button or by Escape. */
export const PanelFrame = (props: { readonly title: string; readonly children: ReactNode }) => {
  const heading = useRef<HTMLHeadingElement>(null)
  // biome-ignore lint/correctness/useExhaustiveDependencies: another title is another panel.
  useEffect(() => {
    heading.current?.focus({ preventScroll: true })
    heading.current?.scrollIntoView({ block: "nearest" })
  }, [props.title])
  const close = (): void => {
    open(mapLink())
    document.querySelector<HTMLElement>(".picture")?.focus()
  }
  const press = (event: KeyboardEvent): void => {
    if (event.key === "Escape" && !event.defaultPrevented) close()
  }
  return (
    <section className="panel" aria-label={props.title} onKeyDown={press}>
      <div className="tools">
        <h2 ref={heading} tabIndex={-1}>
          {props.title}
        </h2>
        <button type="button" onClick={close}>
          Close
        </button>
      </div>
      {props.children}
    </section>
  )
}
