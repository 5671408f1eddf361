import { Component, type ReactNode } from "react"
import { messageOf } from "../state/api.ts"

interface Props {
  /** The children are drawn again when one of these values changes, because the error may end with its cause. */
  readonly retryOn: ReadonlyArray<unknown>
  readonly children: ReactNode
}

interface State {
  readonly error: string | undefined
}

/** Shows an error in place of children that fail to render. Without a boundary, React removes the whole page. */
export class ErrorBoundary extends Component<Props, State> {
  override state: State = { error: undefined }

  static getDerivedStateFromError(error: unknown): State {
    return { error: messageOf(error) }
  }

  override componentDidUpdate(before: Props, { error }: State): void {
    const hasChanged = this.props.retryOn.some((value, at) => value !== before.retryOn[at])
    if (error !== undefined && hasChanged) this.setState({ error: undefined })
  }

  override render(): ReactNode {
    if (this.state.error === undefined) return this.props.children
    return (
      <p className="refusal" role="alert">
        This part of the page cannot be shown, because of a bug in the dashboard: {this.state.error}
      </p>
    )
  }
}
