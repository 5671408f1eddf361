import { createRoot } from "react-dom/client"
import { App } from "./App.tsx"
import { DirectoryApp } from "./collections/DirectoryApp.tsx"
import { follow, Live } from "./state/Live.ts"

const page = createRoot(document.getElementById("page")!)
if (location.pathname.endsWith("/directory")) page.render(<DirectoryApp />)
else {
  const live = new Live()
  follow(live, "./api/live")
  page.render(<App live={live} />)
}
