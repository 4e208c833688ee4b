import { render } from "preact";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import { openDialog, rescueFocus } from "./actions";
import { keepToken, loginWanted, send, words } from "./api";
import { ApplyPage } from "./apply";
import { ClusterPage, Clusters } from "./clusters";
import { ControlPlanePage } from "./controlplane";
import { DeploymentPage } from "./deployment";
import { Deployments } from "./deployments";
import { Events } from "./eventlog";
import { Finder } from "./finder";
import { behind, connection, controlPlane, follow, isStale, platform, retryNow } from "./live";
import { Overview } from "./overview";
import { PackagePage } from "./package";
import { Packages } from "./packages";
import { Mark, Missing, Said, Until, clock, span } from "./parts";
import { failures } from "./read";
import { href, route } from "./route";
import { Account, Doors, SignInWarning } from "./signon";
import { useStore } from "./store";

const pages = [
  ["", "Overview"],
  ["deployments", "Deployments"],
  ["packages", "Packages"],
  ["clusters", "Clusters"],
  ["events", "Events"],
  ["control-plane", "Control plane"],
  ["apply", "Apply"],
] as const;

function Console() {
  const { path } = useStore(route);
  const wanted = useStore(loginWanted);
  const [page = "", name = "", tab = ""] = path;
  const [finding, setFinding] = useState(false);
  const dialog = useStore(openDialog);
  const [menu, setMenu] = useState(false);
  useEffect(() => {
    const open = (event: KeyboardEvent): void => {
      if (event.key.toLowerCase() !== "k" || !(event.ctrlKey || event.metaKey) || document.querySelector("dialog")) return;
      event.preventDefault();
      setFinding(true);
    };
    addEventListener("keydown", open);
    return () => removeEventListener("keydown", open);
  }, []);
  useEffect(() => {
    const title = wanted ? "Sign in" : name || pages.find(([id]) => id === page)?.[1];
    document.title = title && page ? `${title} – oprc-pm` : "oprc-pm";
    // On a screen of medium width the pages' names don't all fit.
    document.querySelector("header [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
  }, [page, name, wanted]);
  return (
    <>
      <a class="skip" href="#main" onClick={toMain}>
        Skip to the content
      </a>
      <header class={menu ? "open" : undefined}>
        <span class="brand">
          <svg viewBox="0 0 20 20" aria-hidden="true">
            <path d="M10 0l4.5 2.6v5L10 10.2 5.5 7.6v-5ZM4.5 9.4 9 12v5l-4.5 2.6L0 17v-5ZM15.5 9.4 20 12v5l-4.5 2.6L11 17v-5Z" />
          </svg>
          oprc-pm
        </span>
        <button type="button" class="plain menu" aria-expanded={menu} onClick={() => setMenu(!menu)}>
          Menu
        </button>
        <nav aria-label="Pages" onClick={() => setMenu(false)}>
          {pages.map(([id, title]) => (
            <a key={id} href={href(id ? [id] : [])} aria-current={id === page ? "page" : undefined}>
              {title}
            </a>
          ))}
        </nav>
        {!wanted && (
          <button type="button" class="plain search" onClick={() => setFinding(true)}>
            Search <kbd>Ctrl K</kbd>
          </button>
        )}
        <Connected />
      </header>
      <Bars />
      {finding && !wanted && <Finder close={() => setFinding(false)} />}
      <main id="main" tabIndex={-1}>
        {wanted ? <Login reason={wanted} /> : <Page page={page} name={name} tab={tab} />}
      </main>
      {dialog}
    </>
  );
}

function Page({ page, name, tab }: { page: string; name: string; tab: string }) {
  switch (page) {
    case "":
      return <Overview />;
    case "deployments":
      return name ? <DeploymentPage key={name} name={name} tab={tab} /> : <Deployments />;
    case "packages":
      return name ? <PackagePage key={name} name={name} tab={tab} /> : <Packages />;
    case "clusters":
      return name ? <ClusterPage key={name} name={name} tab={tab} /> : <Clusters />;
    case "events":
      return <Events />;
    case "control-plane":
      return <ControlPlanePage />;
    case "apply":
      return <ApplyPage />;
    default:
      return <Missing text="There is no such page" />;
  }
}

function toMain(event: Event): void {
  event.preventDefault(); // the address is the page's
  document.getElementById("main")?.focus();
}

function Connected() {
  const { state } = useStore(connection);
  const wanted = useStore(loginWanted);
  const stale = useStore(isStale);
  return (
    <span class="connected">
      {!wanted && (stale ? <Mark look={{ word: "Stale", sign: "question", tone: "warn" }} /> : state === "live" && <Mark look={{ word: "Live", sign: "check", tone: "good" }} />)}
      <Account />
    </span>
  );
}

/** What everybody must know, above every page. */
function Bars() {
  const { state, since, retryAt, error } = useStore(connection);
  const failover = useStore(platform)?.failover;
  const silent = useStore(behind);
  const wanted = useStore(loginWanted);
  const problems = useStore(controlPlane).value?.problems;
  const [failure] = useStore(failures).values();
  if (wanted) return null;
  return (
    <>
      <SignInWarning />
      {problems?.map((problem) => (
        <p class="bar bad" role="alert" key={problem}>
          <strong>The control plane is in trouble:</strong> <Said text={problem} />.
        </p>
      ))}
      {failure && !error && (
        <p class="bar warn" role="status">
          A part of this page could not be read, so it may be incomplete or out of date. <Said text={failure.message} />
        </p>
      )}
      {failover?.braked && (
        <p class="bar bad" role="alert">
          <strong>Failover is suspended.</strong> <Said text={failover.message ?? ""} />
        </p>
      )}
      {silent !== null && state !== "lost" && (
        <p class="bar warn" role="status">
          This node may be behind: {silent < 0 ? "it has not heard from a leader yet" : `it last heard from a leader ${span(silent)} ago`}.
        </p>
      )}
      {error && state !== "live" && (
        <p class="bar warn" role="status">
          {state === "lost" ? `Not live since ${clock(since)}. ` : ""}
          {error.message} {error.requestId && <code>{error.requestId}</code>} Next try <Until at={new Date(retryAt).toISOString()} />.{" "}
          <button type="button" onClick={retryNow}>
            Retry
          </button>
        </p>
      )}
    </>
  );
}

/** Asks for a token. The address stays, so the page that was asked for comes next. */
function Login({ reason }: { reason: string }) {
  const [text, setText] = useState("");
  const [refused, setRefused] = useState("");
  const [busy, setBusy] = useState(false);
  const field = useRef<HTMLInputElement>(null);
  useLayoutEffect(() => field.current?.focus(), []); // browsers heed autofocus only once
  const submit = async (event: Event): Promise<void> => {
    event.preventDefault();
    const shown = text.trim();
    if (!shown) return setRefused("Paste a token first.");
    if (/[^!-~]|^["']|["']$/.test(shown)) return setRefused("A token has no quotes, spaces or special letters. Paste only the token itself.");
    setBusy(true);
    try {
      await send("/api/v1/summary", {}, shown);
      keepToken(shown);
    } catch (error) {
      const failure = words(error);
      // Somebody without this right is known all the same.
      if (failure.status === 403 || failure.status === 503) keepToken(shown);
      else setRefused(failure.message);
    }
    setBusy(false);
  };
  return (
    <form class="login card" onSubmit={submit}>
      <h1>Sign in</h1>
      <p class="soft">{reason}</p>
      <Doors />
      <label for="token">Token</label>
      <input id="token" ref={field} type="password" autocomplete="off" spellcheck={false} value={text} aria-describedby="token-help" onInput={(e) => setText(e.currentTarget.value)} />
      {refused && (
        <p class="bad" role="alert">
          {refused}
        </p>
      )}
      {!isSecureContext && <p class="warn">This page is not encrypted: others on the network can read the token.</p>}
      <button type="submit" class="main" disabled={busy}>
        Sign in
      </button>
      <p class="soft" id="token-help">
        The token is kept until you close this tab. No token? Ask an administrator to run <code>oprc-pm token create NAME --role viewer</code>
      </p>
    </form>
  );
}

// Back and Forward restore the scroll position.

const heights = new Map<number, number>();
let here = 0;
history.scrollRestoration = "manual";
history.replaceState({ here }, "");
addEventListener("scroll", () => heights.set(here, scrollY), { passive: true });
addEventListener("hashchange", () => {
  const back = (history.state as { here?: number } | null)?.here;
  here = back ?? heights.size + 1;
  if (back === undefined) history.replaceState({ here }, "");
  const height = heights.get(here) ?? 0;
  heights.set(here, height);
  requestAnimationFrame(() => scrollTo(0, height));
});

// A link to another page takes the focus there, unless that page has taken it, or the link is one of its tabs.
let shownPath = route.value.path.join("/");
addEventListener("hashchange", () => {
  const [before, link] = [shownPath, document.activeElement];
  shownPath = route.value.path.join("/");
  if (before === shownPath) return;
  openDialog.set(null);
  requestAnimationFrame(() => rescueFocus(link?.matches("a:not(.tabs a)") ? link : null));
});

isStale.follow(() => document.documentElement.classList.toggle("stale", isStale.value));

// The slash leads to the filter of the page.
addEventListener("keydown", (event) => {
  if (event.key !== "/" || event.ctrlKey || event.metaKey || event.altKey) return;
  if ((event.target as Element).closest("input, textarea, select")) return;
  const filter = document.querySelector<HTMLInputElement>("input[type=search]");
  if (!filter) return;
  event.preventDefault();
  filter.focus();
});

render(<Console />, document.getElementById("console")!);
void follow();
