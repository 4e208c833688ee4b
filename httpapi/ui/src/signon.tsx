import { useEffect, useState } from "preact/hooks";
import { base, loginWanted, read, send, signedIn } from "./api";
import { forgetAll, keepNoMore } from "./kept";
import { session } from "./live";
import { useStore } from "./store";

/** An issuer at which people sign in. */
interface Door {
  name: string;
}

/** Ways to sign in that take no token. They come back to the page that was asked for. */
export function Doors() {
  const [doors, setDoors] = useState<Door[]>([]);
  useEffect(() => {
    const left = new AbortController();
    // If the request fails, the form still accepts a token.
    read<Door[]>("/api/v1/login", left.signal).then((answer) => setDoors(answer.body), () => undefined);
    return () => left.abort();
  }, []);
  return (
    <>
      {doors.map(({ name }) => (
        <button key={name} type="button" onClick={() => location.assign(`${base}/api/v1/login/${encodeURIComponent(name)}?page=${encodeURIComponent(location.hash)}`)}>
          Sign in with {name}
        </button>
      ))}
    </>
  );
}

/** What the node had to say of the sign-in that has just ended. It comes in a cookie that lasts a minute. */
export function SignInWarning() {
  const [text, setText] = useState(() => decodeURIComponent(/(?:^|; )__Host-oprc-warning=([^;]*)/.exec(document.cookie)?.[1] ?? ""));
  if (!text) return null;
  return (
    <p class="bar warn" role="status">
      {text}.{" "}
      <button type="button" onClick={() => setText("")}>
        Dismiss
      </button>
    </p>
  );
}

/** The user's name, and the button to sign out. */
export function Account() {
  const kept = useStore(signedIn);
  const known = useStore(session);
  const wanted = useStore(loginWanted);
  if (wanted || !(kept || known?.signed_in)) return null;
  return (
    <>
      {known?.principal && (
        <span class="account" title={known.principal}>
          {/* "token:ID" looks like the secret itself. */}
          {known.principal.startsWith("token:") ? `Role: ${known.role || "per project"}` : known.principal}
        </span>
      )}
      <button type="button" class="plain" onClick={() => void signOut()}>
        Sign out
      </button>
    </>
  );
}

async function signOut(): Promise<void> {
  try {
    await send("/api/v1/login", { method: "DELETE" });
  } catch {
    // What is kept here goes all the same; the page then shows whether somebody is still signed in.
  }
  forgetAll();
  keepNoMore();
  location.reload(); // what was shown goes, too
}
